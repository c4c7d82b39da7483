export { bufferSizes } from './buffer-sizes.ts';
export { CatchUpTracker, type CatchUpStep } from './catch-up-tracker.ts';
export { ClusterClock } from './clock/cluster-clock.ts';
export * from './node-ports.ts';
export { nodeSettings, withConstants, type NodeConstants, type NodeSettings } from './node-settings.ts';
export { checkMetaProperties, readMetaProperties, type MetaProperties } from './meta-properties.ts';
export { METADATA_STORE_NAME } from './log-directory.ts';
export { openNode, type BrokerServices, type OpenBroker, type OpenNode } from './open-node.ts';
export { StartupError } from './startup-error.ts';
