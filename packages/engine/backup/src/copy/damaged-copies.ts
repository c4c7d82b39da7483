// Remembers the damaged objects that a verification found in the latest backup, so that the next backup
// uploads their records again. Otherwise, later backups would keep reusing these objects: a backup only
// compares the sizes in a listing, which does not reveal corrupted content.

import type { TopicId, TopicIdPartition } from '@tidemark/core';
import { partitionPart } from '../backup-format.ts';

export interface DamagedCopy extends TopicIdPartition {
  readonly keys: readonly string[];
}

export class DamagedCopies {
  /**
   * Map from partition to its damaged objects. `repairedBy` is the prefix of the last backup that tried to
   * replace them.
   */
  #copies = new Map<string, DamagedCopy & { repairedBy?: string }>();

  /** Map from the ID of each affected topic to the key of one of its damaged objects. */
  get byTopic(): ReadonlyMap<TopicId, string> {
    return new Map([...this.#copies.values()].map(({ topicId, keys }) => [topicId, keys[0]!]));
  }

  /** Replaces the findings of the previous verification. */
  set(found: readonly DamagedCopy[]): void {
    this.#copies = new Map(found.map((each) => [partitionPart(each), each]));
  }

  /**
   * Notes that the backup `prefix` is repairing a partition, and returns the keys of the damaged objects that
   * this backup must not reuse.
   */
  beginRepair(partition: TopicIdPartition, prefix: string): readonly string[] {
    const copy = this.#copies.get(partitionPart(partition));
    if (copy !== undefined) copy.repairedBy = prefix;
    return copy?.keys ?? [];
  }

  /**
   * Forgets the damage that the backup `prefix` has repaired. Call this method when that backup is complete.
   */
  endRepairs(prefix: string): void {
    for (const [part, { repairedBy }] of this.#copies) if (repairedBy === prefix) this.#copies.delete(part);
  }
}
