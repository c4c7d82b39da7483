export { freePorts, isFreePort } from './free-ports.ts';
export { whenAborted, restartOnExit } from './restart-on-exit.ts';
export {
  FAST_FAILOVER,
  LocalCluster,
  type ListenerName,
  type LocalClusterOptions,
  type LocalNode,
  type NodeSpec,
  type Roles,
} from './local-cluster.ts';
export { PeerLink, PeerProxies, type PeerLinkMode } from './peer-proxies.ts';
export { resetConnection } from './reset-connection.ts';
export {
  cleanEnvironment,
  cliOf,
  ServerProcess,
  type ListenerAddresses,
  type LogLine,
  type ServerSettings,
} from './server-process.ts';
