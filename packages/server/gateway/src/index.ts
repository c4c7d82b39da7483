export type { ClusterAccess, GatewayContext } from './context.ts';
export { QueueGateway } from './queues/queue-gateway.ts';
export * as requests from './requests.ts';
export * as streams from './streams.ts';
export { CommitPacer } from './records/commit-pacer.ts';
export { PartitionSources } from './records/partition-sources.ts';
export { PeerOutages } from './peer-outages.ts';
export { SendRounds } from './records/send-rounds.ts';
