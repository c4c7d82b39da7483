export type { ClusterAccess, GatewayContext } from './context.ts';
export { QueueGateway } from './queues/queue-gateway.ts';
export * as requests from './requests.ts';
export { SplitConnection } from './split-connection.ts';
export * as streams from './streams.ts';
