export { freePorts, isFreePort } from './free-ports.ts';
export { aborted, keepRunning } from './keep-running.ts';
export {
  FAST_FAILOVER,
  LocalCluster,
  type ListenerName,
  type LocalClusterOptions,
  type LocalNode,
  type NodeSpec,
  type Roles,
} from './local-cluster.ts';
export { PeerLinks, type LinkState } from './peer-links.ts';
export {
  cleanEnvironment,
  cliOf,
  ServerProcess,
  type Listeners,
  type LogLine,
  type ServerOptions,
  type ServerSettings,
} from './server-process.ts';
