// Tells members that records which they hold were cancelled, or that they are fenced. A member with a stream to this broker listens here.
//
// Contract: a notice can be lost or repeated. The leader of a partition sends it again when the member renews the lock, or opens another stream.

import type { PartitionIndex, TopicId } from '@tidemark/core';

export interface CancelledRecords {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly offsets: readonly number[];
}

export type CancellationListener = (
  notice: { readonly cancelled: CancelledRecords } | { readonly fenced: true },
) => void;

const memberKey = (groupId: string, member: string): string => JSON.stringify([groupId, member]);

export class CancellationNotices {
  readonly #listeners = new Map<string, CancellationListener>();

  /** Replaces the member's previous listener. Returns a function that removes this one. */
  listen(groupId: string, member: string, listener: CancellationListener): () => void {
    const key = memberKey(groupId, member);
    this.#listeners.set(key, listener);
    return () => {
      if (this.#listeners.get(key) === listener) this.#listeners.delete(key);
    };
  }

  send(groupId: string, member: string, records: CancelledRecords): void {
    if (records.offsets.length > 0) this.#listeners.get(memberKey(groupId, member))?.({ cancelled: records });
  }

  fence(groupId: string, member: string): void {
    this.#listeners.get(memberKey(groupId, member))?.({ fenced: true });
  }
}
