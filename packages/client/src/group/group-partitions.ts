// The partitions that the group has assigned to the consumer. Replaces those of a topic that is recreated, so
// that positions and records of the deleted topic are not used for the new one.
import { ConsumerPartition } from '../fetch/consumer-partition.ts';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { GroupPositions } from './group-positions.ts';
import type { OffsetCommits } from './offset-commits.ts';

export interface GroupPartitionsOptions {
  readonly fetcher: Fetcher;
  readonly positions: GroupPositions;
  readonly commits: Pick<OffsetCommits, 'forget'>;
  /** Id of the topic that currently has this name; undefined if unknown. */
  readonly presentTopicId: (at: TopicPartition) => string | undefined;
  /** Takes back the rest of a batch that is read record by record. */
  readonly putBack: (partition: ConsumerPartition) => void;
  /** False with `auto.offset.reset=none`: the application must decide where to start. */
  readonly mayReset: boolean;
}

export class GroupPartitions {
  readonly #options: GroupPartitionsOptions;

  constructor(options: GroupPartitionsOptions) {
    this.#options = options;
  }

  owned(): readonly TopicPartition[] {
    return [...this.#options.fetcher.partitions].map(({ topic, partition }) => ({ topic, partition }));
  }

  create({ topic, partition }: TopicPartition): ConsumerPartition {
    const created = new ConsumerPartition(topic, partition);
    created.goesWithTopic = true;
    created.topicId = this.#options.presentTopicId(created) ?? '';
    return created;
  }

  /** Stops delivering records of these partitions. */
  withhold(partitions: readonly TopicPartition[]): ConsumerPartition[] {
    const { fetcher, putBack } = this.#options;
    const found = partitions.map((each) => fetcher.partition(each)).filter((each) => each !== undefined);
    for (const partition of found) {
      putBack(partition);
      partition.withheld = true;
      partition.interrupt?.();
    }
    return found;
  }

  drop(partitions: readonly ConsumerPartition[]): void {
    for (const partition of partitions) {
      this.#options.commits.forget(partition);
      this.#options.fetcher.drop(partition);
    }
  }

  /**
   * Positions of a deleted topic do not apply to its replacement. The replacement was created while this
   * member owned the partition, so no other member has read it. Read it from the start, regardless of offsets
   * committed for the old topic.
   */
  checkRecreatedTopics(): void {
    const { fetcher, positions, presentTopicId, putBack, mayReset } = this.#options;
    for (const partition of [...fetcher.partitions]) {
      if (!partition.goesWithTopic || partition.withheld) continue;
      if (partition.topicId === '') partition.topicId = presentTopicId(partition) ?? '';
      if (!positions.isOfOtherTopic(partition)) continue;
      putBack(partition);
      partition.interrupt?.();
      this.drop([partition]);
      const recreated = this.create(partition);
      recreated.paused = partition.paused;
      if (mayReset) {
        recreated.wanted = 'start';
        recreated.isGroupStart = true;
      }
      fetcher.add(recreated);
    }
  }
}
