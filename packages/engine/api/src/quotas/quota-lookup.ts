// Finds the quota that applies to a client: the most specific one, in Kafka's order (KIP-55). A user's quota
// is shared by all clients of that user. A quota for a client id is shared by all clients with that id.

import { IP_QUOTA, quotaKey, type AccessImage, type QuotaName } from '@tidemark/controller';

export interface ResolvedQuota {
  readonly limit: number;
  /** The `quotaKey` of the entity for which the quota is defined. */
  readonly entity: string;
  /** Identifies the group of clients that share the quota. */
  readonly sharedBy: string;
}

export function findQuota(
  { quotas }: AccessImage,
  name: QuotaName,
  user: string,
  clientId: string,
): ResolvedQuota | undefined {
  const both = `${user}\0${clientId}`;
  const order = [
    [{ user, clientId }, both],
    [{ user, clientId: '' }, both],
    [{ user }, `${user}\0`],
    [{ user: '', clientId }, both],
    [{ user: '', clientId: '' }, both],
    [{ user: '' }, `${user}\0`],
    [{ clientId }, `\0${clientId}`],
    [{ clientId: '' }, `\0${clientId}`],
  ] as const;
  for (const [target, sharedBy] of order) {
    const entity = quotaKey(target);
    const limit = quotas.get(entity)?.values.get(name);
    if (limit !== undefined) return { limit, entity, sharedBy };
  }
  return undefined;
}

/**
 * Returns the connection-rate quota of an IP address: its own quota, or else the default for all addresses.
 * Usage is always counted per address.
 */
export function findIpQuota({ quotas }: AccessImage, ip: string): ResolvedQuota | undefined {
  for (const target of [{ ip }, { ip: '' }]) {
    const entity = quotaKey(target);
    const limit = quotas.get(entity)?.values.get(IP_QUOTA);
    if (limit !== undefined) return { limit, entity, sharedBy: ip };
  }
  return undefined;
}

/** The `entity` of a namespace's quota. It cannot collide with any value that `quotaKey` returns. */
export const NAMESPACE_ENTITY = 'namespace';

/** The limit that all users of a namespace share. It applies in addition to their own quotas. */
export function findNamespaceQuota(
  { namespaces }: AccessImage,
  name: QuotaName,
  namespace: string,
): ResolvedQuota | undefined {
  if (name !== 'producer_byte_rate' && name !== 'consumer_byte_rate') return undefined;
  const limit =
    namespaces.get(namespace)?.limits[
      name === 'producer_byte_rate' ? 'producerByteRate' : 'consumerByteRate'
    ];
  return limit === undefined ? undefined : { limit, entity: NAMESPACE_ENTITY, sharedBy: namespace };
}
