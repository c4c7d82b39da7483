export { freePorts, isFreePort } from './free-ports.ts';
export { aborted, keepRunning } from './keep-running.ts';
export { PeerLinks, type LinkState } from './peer-links.ts';
export {
  cleanEnvironment,
  ServerProcess,
  type Listeners,
  type LogLine,
  type ServerOptions,
} from './server-process.ts';
