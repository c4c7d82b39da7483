// Refuses to start a node whose certificate the other nodes would reject because of its host name. Such a
// node would wait for the quorum forever, and only the logs of the others would have the cause.

import { checkServerIdentity } from 'node:tls';
import { hasOtherNodes, nodeRole, type BrokerConfig } from '@tidemark/config';
import { StartupError } from '@tidemark/node';
import type { Listeners } from '../listeners/listeners.ts';
import { peerTlsOf } from '../network/peer-network.ts';

/** Throws `StartupError`. */
export function checkPeerCertificate(config: BrokerConfig, listeners: Listeners): void {
  const tls = peerTlsOf({ config, listeners });
  const certificate = tls?.material().certificate;
  if (certificate === undefined || tls?.verifyHostname !== true || !hasOtherNodes(config)) return;
  const { voters, bootstrapServers } = nodeRole(config);
  const hosts = [
    ...voters.filter(({ nodeId }) => nodeId === config.get('node.id')),
    ...listeners.advertised.filter(({ kind }) => kind === 'PEER'),
    ...bootstrapServers,
  ].map(({ host }) => host);
  if (hosts.some((host) => checkServerIdentity(host, certificate.toLegacyObject()) === undefined)) return;
  throw new StartupError(
    `the certificate of PEER is for ${certificate.subjectAltName ?? 'another name'}, but other nodes connect to ${hosts[0]!}`,
    'use the certificate of this host, or correct advertised.listeners and controller.quorum.voters',
  );
}
