// Decides whether a reader may receive batches that another reader has fetched, and counts that traffic. The
// leader never sees a request for a shared batch, so this broker has to do the leader's permission check and
// accounting.

import type { BrokerContext, Caller } from '@tidemark/api';

export interface SharingPolicy {
  /**
   * Returns true if the reader may share fetches of this topic. Otherwise, the reader fetches for itself, so
   * that the leader applies the reader's ACLs, quota and filter.
   */
  allows(topic: string, groupId: string | undefined): boolean;
  /** Calls `listener` when `allows` may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
  count(topic: string, partition: number, bytes: number, records: number): void;
}

export function sharingPolicy(context: BrokerContext, caller: Caller): SharingPolicy {
  const { authorizer, imageFollowers, replicas } = context;
  const quotas = context.quotas.of(caller);
  // Leave out the connection to avoid counting twice: its statistics are updated when the records are sent to
  // the client.
  const traffic = context.traffic.of({ ...caller, connection: undefined });
  const getsAllRecords = (groupId: string): boolean =>
    authorizer.allows(caller, 'describe', 'group', groupId) && !replicas.groupSelectors.isFiltered(groupId);
  return {
    allows: (topic, groupId) =>
      // A caller with a byte rate quota cannot share fetches. Only the leader knows how much of the quota is
      // left, and throttling this caller would delay the other readers.
      !quotas.has('consumer_byte_rate') &&
      authorizer.allows(caller, 'read', 'topic', topic) &&
      (groupId === undefined || getsAllRecords(groupId)),
    onChange: (listener) => imageFollowers.add(listener),
    count: (...delivered) => traffic.delivered(...delivered),
  };
}
