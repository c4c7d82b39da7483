export * from './security/browser-requests.ts';
export * from './security/tls-material.ts';
export * from './security/scram.ts';
export {
  type ConnectionAcceptorOptions,
  type ConnectionLimits,
  type ConnectionThrottle,
  type ListenerTls,
  type PeerConnection,
  ConnectionAcceptor,
  normalizeIpAddress,
  type DynamicConnectionLimits,
} from './connection-acceptor.ts';
export { FrameAssembler, LENGTH_PREFIX_BYTES, LengthPrefix } from './frame-assembler.ts';
export { immediateWithConnections } from './pending-connections.ts';
export { identifyPeer } from './peer/identify-peer.ts';
export { TcpNetwork, type PeerQueueStats, type TcpNetworkOptions } from './peer/tcp-network.ts';
export { MIN_WINDOW_BYTES, type ReceiveWindow, ReceiveWindows } from './receive-windows.ts';
export { ReceiveMemory, type ReceiveAllocation } from './receive-memory.ts';
export { entryLimits, type EntryLimits } from './entry-limits.ts';
export { secureConnection, type TlsConnectionOptions } from './security/tls-connection.ts';
export { TlsMemory } from './security/tls-memory.ts';
export { type ChunkReceiver, readSocket } from './socket-reader.ts';
