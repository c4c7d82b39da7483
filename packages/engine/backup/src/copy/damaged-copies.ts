// Remembers the damaged objects that a verification has found in the copies of the latest backup. Later backups
// would share them, because a listing shows no flipped bit. Contract: the next backup replaces these objects.

import type { TopicId, TopicIdPartition } from '@tidemark/core';
import { partitionPart } from '../backup-format.ts';

export interface DamagedCopy extends TopicIdPartition {
  readonly keys: readonly string[];
}

export class DamagedCopies {
  /** `repairedBy` is the prefix of the last backup that has tried to replace the objects. */
  #copies = new Map<string, DamagedCopy & { repairedBy?: string }>();

  /** A damaged object of each affected topic. */
  get byTopic(): ReadonlyMap<TopicId, string> {
    return new Map([...this.#copies.values()].map(({ topicId, keys }) => [topicId, keys[0]!]));
  }

  /** Replaces the findings of the previous verification. */
  set(found: readonly DamagedCopy[]): void {
    this.#copies = new Map(found.map((each) => [partitionPart(each), each]));
  }

  /** Returns the objects of a partition that the backup with this prefix must not use. */
  beginRepair(partition: TopicIdPartition, prefix: string): readonly string[] {
    const copy = this.#copies.get(partitionPart(partition));
    if (copy !== undefined) copy.repairedBy = prefix;
    return copy?.keys ?? [];
  }

  /** Call this when the backup is complete. */
  endRepairs(prefix: string): void {
    for (const [part, { repairedBy }] of this.#copies) if (repairedBy === prefix) this.#copies.delete(part);
  }
}
