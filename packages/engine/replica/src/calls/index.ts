export { batchedCalls } from './batched-calls.ts';
export { brokerCalls, leaderOf, type BrokerCalls, type CallContext } from './broker-calls.ts';
