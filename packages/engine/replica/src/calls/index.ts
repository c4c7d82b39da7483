export { batchedCalls } from './batched-calls.ts';
export {
  brokerCalls,
  leaderOf,
  RETRIABLE_AT_COORDINATOR,
  type BrokerCalls,
  type CallContext,
} from './broker-calls.ts';
