export type { ClusterAccess, GatewayContext } from './context.ts';
export { QueueGateway } from './queues/queue-gateway.ts';
export * as requests from './requests.ts';
export { SplitConnection } from './split-connection.ts';
export * as streams from './streams.ts';
export { CommitPacer } from './records/commit-pacer.ts';
export { PeerOutages } from './records/peer-outages.ts';
export { SendRounds } from './records/send-rounds.ts';
export { SharedFetches } from './records/shared-fetches.ts';
