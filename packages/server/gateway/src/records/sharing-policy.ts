// Does for shared batches what their leader does for fetched ones: it checks and counts them for one caller.

import type { BrokerContext, Caller } from '@tidemark/api';

export interface SharingPolicy {
  /** If this returns false, the reader fetches for itself, and the leader applies its ACLs, quota and filter. */
  allows(topic: string, groupId: string | undefined): boolean;
  /** Calls `listener` when `allows` may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
  count(topic: string, partition: number, bytes: number, records: number): void;
}

export function sharingPolicy(context: BrokerContext, caller: Caller): SharingPolicy {
  const { authorizer, metadata, replicas } = context;
  const quotas = context.quotas.of(caller);
  // The connection counts records when they are sent.
  const traffic = context.traffic.of({ ...caller, connection: undefined });
  const getsAllRecords = (groupId: string): boolean =>
    authorizer.allows(caller, 'describe', 'group', groupId) && !replicas.groupSelectors.isFiltered(groupId);
  return {
    allows: (topic, groupId) =>
      // Only the leader knows how much of a quota is left, and its throttling would delay the other readers.
      !quotas.has('consumer_byte_rate') &&
      authorizer.allows(caller, 'read', 'topic', topic) &&
      (groupId === undefined || getsAllRecords(groupId)),
    // The other parts of the node must apply the image first.
    onChange: (listener) => metadata.onImage(() => queueMicrotask(listener)),
    count: (...delivered) => traffic.delivered(...delivered),
  };
}
