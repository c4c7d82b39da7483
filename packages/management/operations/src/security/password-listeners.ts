// Finds the addresses at which applications log in with a password. An operator often uses another listener.
import type { Admin, NodeInfo } from '@tidemark/client/admin';
import {
  hostAndPort,
  isSasl,
  isSecurityProtocol,
  isTls,
  listenerKind,
  parseProtocolMap,
  type SecurityProtocol,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';

export interface PasswordListener {
  readonly protocol: SecurityProtocol;
  /** `host:port` of each broker, even if it is down at the moment. */
  readonly addresses: readonly string[];
}

/** A member is undefined if no listener for that protocol has SASL. */
export interface PasswordListeners {
  readonly grpc: PasswordListener | undefined;
  readonly kafka: PasswordListener | undefined;
}

/** Prefers a listener with TLS, and then one on a host that the operator reaches. */
export async function findPasswordListeners(admin: Admin): Promise<PasswordListeners> {
  const { nodes, brokers: reachable } = await admin.cluster.describe();
  const brokers = nodes.filter(({ roles }) => roles.includes('broker'));
  const protocols = await readProtocols(admin, brokers);
  const endpoints = brokers.flatMap((broker) => broker.endpoints);
  const ranked = endpoints
    .map(({ name, host }) => {
      const protocol = listenerProtocol(protocols, name);
      return {
        name,
        protocol,
        rank: 2 * Number(isTls(protocol)) + Number(reachable.some((each) => each.host === host)),
      };
    })
    .sort((one, other) => other.rank - one.rank);
  const best = (kind: string): PasswordListener | undefined => {
    const chosen = ranked.find(({ name, protocol }) => listenerKind(name) === kind && isSasl(protocol));
    if (chosen === undefined) return undefined;
    const addresses = endpoints
      .filter(({ name }) => name === chosen.name)
      .map(({ host, port }) => hostAndPort(host, port));
    return { protocol: chosen.protocol, addresses };
  };
  return { grpc: best('CLIENT'), kafka: best('KAFKA') };
}

/** Takes the first response, so that a broker that is down causes no delay. */
async function readProtocols(
  { configs }: Admin,
  brokers: readonly NodeInfo[],
): Promise<ReadonlyMap<string, SecurityProtocol>> {
  const requests = brokers.map(({ id }) =>
    configs.describe({ type: 'broker', name: String(id) }, ['listener.security.protocol.map']),
  );
  const { entries } = await Promise.any(requests).catch((error: unknown) => {
    throw (
      (error as AggregateError).errors[0] ??
      new TidemarkError('BROKER_NOT_AVAILABLE', 'the cluster has no broker')
    );
  });
  return parseProtocolMap(entries.flatMap(({ value }) => value.split(',')));
}

/**
 * A configuration that was written for Kafka has other names than the brokers register; see
 * broker-listeners.ts.
 */
function listenerProtocol(protocols: ReadonlyMap<string, SecurityProtocol>, name: string): SecurityProtocol {
  const alias = name.replace(/^CLIENT/, 'GRPC').replace(/^KAFKA_/, '');
  return protocols.get(alias) ?? protocols.get(name) ?? (isSecurityProtocol(alias) ? alias : 'PLAINTEXT');
}
