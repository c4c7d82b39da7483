// Describes the listeners of this node and probes those of others, for the health of the cluster.

import { networkInterfaces } from 'node:os';
import type { CertificateValidity, ListenerInspector, ProbeResult } from '@tidemark/api';
import { hostAndPort, isWildcardHost, listenerConfig, listenerProtocol } from '@tidemark/config';
import type { Endpoint } from '@tidemark/controller';
import { peerIdentifier, type PeerNetworkOptions } from '../network/peer-network.ts';
import type { ReloadingTls } from '../security/reloading-tls.ts';
import { probeClientListener } from './client-listener-probe.ts';

type InspectorOptions = Pick<PeerNetworkOptions, 'config' | 'clock' | 'listeners'>;

export function createListenerInspector(options: InspectorOptions): ListenerInspector {
  // Concurrent requests share a probe, so that callers cannot multiply connections and DNS lookups.
  const running = new Map<string, Promise<ProbeResult>>();
  return {
    statuses: () =>
      options.listeners.states.map(({ name, host, port, connectionCount, tls }) => ({
        name,
        securityProtocol: listenerProtocol(options.config, name),
        boundAddresses: (isWildcardHost(host) ? interfaceAddresses() : [host]).map((ip) =>
          hostAndPort(ip, port),
        ),
        connectionCount,
        certificates: tls === undefined ? [] : validities(tls),
        reloadError: tls?.reloadError ?? '',
      })),
    probe(nodeId, endpoint) {
      const key = `${nodeId} ${endpoint.name} ${hostAndPort(endpoint.host, endpoint.port)}`;
      const result = running.get(key) ?? probe(options, nodeId, endpoint).finally(() => running.delete(key));
      running.set(key, result);
      return result;
    },
  };
}

/**
 * Checks whether a listener of node `nodeId` is reachable. Assumes that the remote listener has the same
 * security settings as this node's listener of the same name.
 */
async function probe(options: InspectorOptions, nodeId: number, endpoint: Endpoint): Promise<ProbeResult> {
  const { config, clock, listeners } = options;
  if (endpoint.name === 'PEER') {
    const found = await peerIdentifier(options)(endpoint);
    if (found === nodeId) return { outcome: 'ok', cause: '', remoteAddress: '' };
    if (typeof found === 'string') return { outcome: 'failed', cause: found, remoteAddress: '' };
    return { outcome: 'wrong-identity', cause: `node ${found} listens there`, remoteAddress: '' };
  }
  const context = listeners.states.find(({ name }) => name === endpoint.name)?.tls?.material.context;
  const verifyHostname =
    listenerConfig(config, endpoint.name, 'ssl.endpoint.identification.algorithm') !== '';
  return probeClientListener(endpoint, context && { context, verifyHostname }, clock);
}

function interfaceAddresses(): readonly string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((entries = []) =>
      entries.map(({ address }) => address),
    );
  } catch {
    // A sandbox such as systemd's RestrictAddressFamilies can forbid this. The other checks still work.
    return [];
  }
}

function validities({ certificates }: ReloadingTls): readonly CertificateValidity[] {
  const time = (text: string): number => Math.max(0, Date.parse(text) || 0);
  return (['node', 'authority'] as const).flatMap((role) => {
    const each = certificates[role];
    return each === undefined
      ? []
      : [{ role, validFromMs: time(each.validFrom), validToMs: time(each.validTo) }];
  });
}
