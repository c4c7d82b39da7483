// The offsets that a consumer can commit: the application's positions in the partitions of the group.
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { InFlightRecords } from './in-flight-records.ts';
import type { OffsetCommits, OffsetToCommit } from './offset-commits.ts';

export interface GroupPositionsOptions {
  readonly fetcher: Fetcher;
  /** Offset of the next record for the application; -1 if unknown. */
  readonly position: (partition: ConsumerPartition) => number;
  readonly inFlight: InFlightRecords;
  readonly commits: Pick<OffsetCommits, 'last'>;
  /** Id of the topic that currently has this name; undefined if unknown. */
  readonly presentTopicId: (at: TopicPartition) => string | undefined;
}

export class GroupPositions {
  readonly #options: GroupPositionsOptions;

  constructor(options: GroupPositionsOptions) {
    this.#options = options;
  }

  /** Id of the topic that the consumer reads; empty if unknown. */
  topicId(at: TopicPartition): string {
    const partition = this.#options.fetcher.partition(at);
    return partition === undefined ? '' : this.#options.inFlight.topicId(partition);
  }

  /**
   * The fetched or delivered records belong to a deleted topic that was replaced by one with the same name.
   */
  isOfOtherTopic(partition: ConsumerPartition): boolean {
    const id = this.#options.inFlight.topicId(partition);
    const present = this.#options.presentTopicId(partition);
    return id !== '' && present !== undefined && id !== present;
  }

  /**
   * The application's positions. Partitions selected by `isCareful` exclude records that are still being
   * processed.
   */
  all(isCareful: (partition: ConsumerPartition) => boolean): OffsetToCommit[] {
    const { fetcher, inFlight, position } = this.#options;
    const offsets: OffsetToCommit[] = [];
    for (const partition of fetcher.partitions) {
      if (this.isOfOtherTopic(partition)) continue;
      const held = isCareful(partition) ? inFlight.of(partition) : undefined;
      const offset = held?.offset ?? position(partition);
      if (offset < 0) continue;
      const { topic, partition: index, takenEpoch } = partition;
      offsets.push({ topic, partition: index, offset, leaderEpoch: held?.leaderEpoch ?? takenEpoch });
    }
    return offsets;
  }

  /** Positions after processed records that are not committed yet. */
  due(): OffsetToCommit[] {
    return this.all(() => true).filter((each) => this.#last(each) !== each.offset);
  }

  /**
   * Returns the positions of partitions whose delivered records are not yet covered by a commit or by offsets
   * sent to a transaction.
   */
  unsaved(): OffsetToCommit[] {
    return this.all(() => false).filter((each) => {
      const deliveredEnd = this.#options.fetcher.partition(each)?.deliveredEnd ?? -1;
      const last = this.#last(each) ?? -1;
      // After a seek or a reset, the consumer may read below the committed offset.
      return deliveredEnd > last || (deliveredEnd >= 0 && each.offset < last);
    });
  }

  /** Positions that are ahead of the last commit only because of filtered records. */
  filtered(): OffsetToCommit[] {
    return this.all(() => false).filter((each) => {
      const { isFiltered, withheld, deliveredEnd } = this.#options.fetcher.partition(each)!;
      const last = this.#last(each) ?? -1;
      return isFiltered && !withheld && deliveredEnd <= last && last < each.offset;
    });
  }

  #last(at: TopicPartition): number | undefined {
    return this.#options.commits.last(at, this.topicId(at));
  }
}
