// Tells members that records which they hold were cancelled, that their group is paused or drained, or that
// they are fenced. A member with a stream to this broker listens here.
//
// Contract: a notice can be lost or repeated. The leader of a partition sends a cancellation again when the
// member renews the lock, or opens another stream.

import type { PartitionIndex, TopicId } from '@tidemark/core';

export interface CancelledRecords {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly offsets: readonly number[];
}

export type CancellationListener = (
  notice: { readonly cancelled: CancelledRecords } | { readonly fenced: true } | { readonly paused: true },
) => void;

export class CancellationNotices {
  /** Map from group ID to a map from member ID to the member's listener. */
  readonly #listeners = new Map<string, Map<string, CancellationListener>>();

  /** Registers the member's listener, replacing any previous one. Returns a function that unregisters it. */
  listen(groupId: string, member: string, listener: CancellationListener): () => void {
    const members = this.#listeners.get(groupId) ?? new Map<string, CancellationListener>();
    this.#listeners.set(groupId, members.set(member, listener));
    return () => {
      if (members.get(member) !== listener) return;
      members.delete(member);
      if (members.size === 0) this.#listeners.delete(groupId);
    };
  }

  send(groupId: string, member: string, records: CancelledRecords): void {
    if (records.offsets.length > 0) this.#listeners.get(groupId)?.get(member)?.({ cancelled: records });
  }

  /** Asks all members to release the records that they have not started. */
  recall(groupId: string): void {
    for (const listener of this.#listeners.get(groupId)?.values() ?? []) listener({ paused: true });
  }

  fence(groupId: string, member: string): void {
    this.#listeners.get(groupId)?.get(member)?.({ fenced: true });
  }
}
