// Opens the network to the other nodes and serves the PEER listener. If it uses TLS, both sides check that
// the other one's certificate belongs to a node. A client certificate from the same CA is not sufficient (in
// CVE-2018-1288, a client could pose as a broker).

import type { Socket } from 'node:net';
import type { Logger } from 'pino';
import { isTls, listenerConfig, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import type { Clock, NodeId } from '@tidemark/core';
import {
  normalizeIpAddress,
  secureConnection,
  subjectOf,
  type PeerConnection,
  type TlsConnectionOptions,
  identifyPeer,
  TcpNetwork,
  type TcpNetworkOptions,
} from '@tidemark/net';
import type { NodePorts } from '@tidemark/node';
import type { PeerDirectory } from '@tidemark/quorum';
import type { Listeners } from '../listeners/listeners.ts';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import { nodeCertificateCheck } from '../security/certificate-principals.ts';
import { RejectionLog } from '../security/rejection-log.ts';
import { largestPeerMessageBytes, peerQueueBytes } from './peer-limits.ts';

export interface PeerNetworkOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly log: Logger;
  readonly listeners: Listeners;
  readonly metrics: SecurityMetrics;
  readonly calls: { accept(socket: Socket): void };
}

export function openPeerNetwork(options: PeerNetworkOptions, peers: PeerDirectory): TcpNetwork {
  const { config, clock, log, listeners, metrics, calls } = options;
  // Each address gets its own rate-limited log, so that the failures of a node that is down do not suppress
  // those of other nodes.
  const failures = new Map<string, RejectionLog>();
  const rejections = new RejectionLog(clock, log, 'a connection to PEER was rejected', () =>
    metrics.rejectedCall('not-a-node'),
  );
  const network = new TcpNetwork({
    self: config.get('node.id') as NodeId,
    clock,
    addressOf: (node) => peers.addressOf(node),
    maxQueuedBytes: peerQueueBytes(config),
    maxMessageBytes: largestPeerMessageBytes(config),
    received: listeners.received.PEER,
    secure: securing(options),
    onCalls: (socket) => calls.accept(socket),
    onProblem: (address, cause) => {
      const own =
        failures.get(address) ?? new RejectionLog(clock, log, 'a connection to another node failed');
      failures.set(address, own);
      own.report({ address, cause });
    },
    onRejected: (remoteAddress, reason) => rejections.report({ remoteAddress, reason }),
  });
  const isNode = certificateCheck(config);
  listeners.serveSockets('PEER', (socket, peer) => {
    if (isNode(peer)) {
      network.accept(socket);
      return;
    }
    const subject = peer.certificate === undefined ? '' : subjectOf(peer.certificate);
    const reason = 'the certificate does not belong to a node of this cluster; see node.principals';
    rejections.report({ remoteAddress: normalizeIpAddress(peer.remoteAddress), reason, subject });
    socket.destroy();
  });
  return network;
}

/** Queries other nodes for their IDs, with the same security as other connections to them. */
export function peerIdentifier(
  options: Pick<PeerNetworkOptions, 'config' | 'clock' | 'listeners'>,
): NonNullable<NodePorts['identifyPeer']> {
  const self = options.config.get('node.id') as NodeId;
  return (endpoint) => identifyPeer({ self, clock: options.clock, secure: securing(options) }, endpoint);
}

/** Accepts all connections if the PEER listener does not use TLS. */
function certificateCheck(config: BrokerConfig): (peer: PeerConnection) => boolean {
  if (!isTls(listenerProtocol(config, 'PEER'))) return () => true;
  const isNode = nodeCertificateCheck(config);
  return ({ certificate }) => {
    const subject = certificate === undefined ? '' : subjectOf(certificate);
    return subject !== '' && isNode(subject);
  };
}

/** The TLS handshake with this node's certificate. Undefined if the PEER listener does not use TLS. */
function securing(options: Pick<PeerNetworkOptions, 'config' | 'listeners'>): TcpNetworkOptions['secure'] {
  const tls = peerTlsOf(options);
  return tls && ((socket, host) => secureConnection(tls, socket, host));
}

/** How to connect to the PEER listener of another node. Undefined if it does not use TLS. */
export function peerTlsOf({
  config,
  listeners,
}: Pick<PeerNetworkOptions, 'config' | 'listeners'>): TlsConnectionOptions | undefined {
  const material = listeners.peerTls;
  if (material === undefined) return undefined;
  const verifyHostname = listenerConfig(config, 'PEER', 'ssl.endpoint.identification.algorithm') !== '';
  return { material, verifyHostname, isTrusted: nodeCertificateCheck(config) };
}
