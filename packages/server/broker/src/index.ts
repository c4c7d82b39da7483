export { startBroker, type BrokerOptions, type RunningBroker } from './process/start-broker.ts';
export { runServer } from './process/server-main.ts';
export { checkBucket } from './process/bucket-check.ts';
export { withMemoryDefaults } from './process/memory-defaults.ts';
export { memoryLimitBytes } from './process/memory-limit.ts';
export { HttpListener, type HealthCheck, type HealthReasons } from './listeners/http-listener.ts';
export { bindListener } from './listeners/listeners.ts';
export { RequestServer, type GatewayPeers } from './request-server.ts';
export type { ServiceListeners } from './security/node-security.ts';
export { callerHeaders, forwardedFlow } from './security/forwarded-caller.ts';
export { clientServices } from './grpc/services.ts';
export { RequestMetrics } from './metrics/request-metrics.ts';
export { Tracing } from './tracing.ts';
export { createLogger } from './process/logger.ts';
export { StartupError } from '@tidemark/node';
export { type RecoveryPlan } from '@tidemark/quorum';
export { OfflineDataDirectory, type DirectoryMetadataCopy } from './disk/offline-data-directory.ts';
export { NodeClock } from './process/node-clock.ts';
export { NodeDisk } from './disk/node-disk.ts';
export {
  directoryWithJournal,
  dumpSegmentFile,
  SEGMENT_FILE_EXTENSIONS,
  type SegmentDumpEntry,
} from './disk/segment-dump.ts';
