export {
  callWithJob,
  callWithRecord,
  type HandlerOutcome,
  type TestJob,
  type TestRecord,
  type TestWrite,
} from '@tidemark/client/testing';
export { startCluster, type ClusterOptions, type TestCluster } from './start-cluster.ts';
export type { TestBroker } from './test-broker.ts';
