// The entry point `@tidemark/client/testing`, which `@tidemark/testing` re-exports. It is part of this
// package because a handler must get the same classes that the application's queues and topics use.
export {
  callWithJob,
  callWithRecord,
  type HandlerOutcome,
  type TestJob,
  type TestRecord,
  type TestWrite,
} from './connect/test-calls.ts';
