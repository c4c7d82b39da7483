// Keeps the open dead letters of a queue, so that the retention of its dead-letter topic deletes only closed
// ones.
//
// Contract: the leader reads the log before it removes records, and keeps everything that it has not read.
// Followers apply no retention themselves: they remove what the leader has removed.

import type { MetadataImage } from '@tidemark/controller';
import { isFailure, OffsetSet, type Offset } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { DeadLetterIndex } from './dead-letter-index.ts';
import type { DeadLetterIndexes } from './dead-letter-indexes.ts';

export interface DeadLetterRetentionOptions {
  readonly image: () => MetadataImage;
  readonly deadLetters: Pick<DeadLetterIndexes, 'find' | 'groupsWritingTo'>;
}

export class DeadLetterRetention implements RetentionHolder {
  readonly name = 'dead jobs that were neither resent nor discarded';
  readonly #options: DeadLetterRetentionOptions;

  constructor(options: DeadLetterRetentionOptions) {
    this.#options = options;
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    const offsets = this.#findIndexes(partition, removal).map((index) => index?.neededFrom ?? 0);
    return Math.max(partition.log.logStartOffset, Math.min(...offsets));
  }

  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet {
    return this.#findIndexes(partition, removal).reduce(
      (all, index) => all.union(index?.needed() ?? OffsetSet.ALL),
      OffsetSet.EMPTY,
    );
  }

  update(partition: Partition, removal: RecordRemovalKind): Promise<void> | undefined {
    const updates = this.#findIndexes(partition, removal).flatMap((index) => index?.catchUp() ?? []);
    return updates.length === 0 ? undefined : Promise.all(updates).then(() => undefined);
  }

  /**
   * Returns one index per group that writes to this partition, if it belongs to a queue's dead-letter topic.
   * On a follower, the entries are undefined.
   */
  #findIndexes(
    { topic, topicId, index, log }: Partition,
    removal: RecordRemovalKind,
  ): readonly (DeadLetterIndex | undefined)[] {
    const { image, deadLetters } = this.#options;
    const applies =
      (removal === 'retention' || removal === 'remoteRetention') && log.nextOffset > log.logStartOffset;
    if (!applies || image().queueOwning(topic)?.role !== 'dead-letters') return [];
    return deadLetters.groupsWritingTo(topic).map((groupId) => {
      const found = deadLetters.find(groupId, { topic, topicId, partition: index });
      return isFailure(found) ? undefined : found;
    });
  }
}
