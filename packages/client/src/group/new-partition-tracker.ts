// Detects partitions that were created after the group subscribed to their topic or started reading it. They
// are read from their start even with auto.offset.reset=latest. Otherwise, records written before a member
// discovers the partition would be skipped (KIP-1327).
//
// The leader decides, because it knows the subscriptions of the whole group, and includes the result in the
// assignments. It compares the topics with those it has seen since it subscribed. For earlier changes, e.g.
// while the group was restarted, it uses the committed offsets: members commit their start positions, so a
// partition without an offset is new if other partitions of the topic have one.
//
// A group has no leader if any of its members uses the consumer protocol. Each member then decides for
// itself, with either protocol.
import type { TidemarkError } from '@tidemark/core';
import type { TopicInfo, TopicPartition } from '../metadata/cluster-info.ts';
import { topicPartitionKey } from './assignment.ts';

type SeenTopic = Pick<TopicInfo, 'name' | 'id' | 'partitions'>;

/**
 * Partitions with a committed offset, by name. Partitions of topics that the client may not describe map to
 * an error.
 */
export type CommittedByName = (
  partitions: readonly TopicPartition[],
) => Promise<ReadonlyMap<string, object | TidemarkError>>;

/** The topic when it was first seen. `count` is 0 if it did not exist. */
interface First {
  readonly id: string;
  readonly count: number;
}

export class NewPartitionTracker {
  readonly #committed: CommittedByName | undefined;
  readonly #first = new Map<string, First>();
  /** Partitions without an offset, in topics with other offsets, when this member first became leader. */
  readonly #uncommitted = new Set<string>();
  #knowsAll = false;
  #hasLed = false;

  /** Without `committed`, only topics seen by this member are considered. */
  constructor(committed: CommittedByName | undefined) {
    this.#committed = committed;
  }

  /** Records that these topics exist. `isAll` means that they are all topics visible to the member. */
  see(topics: Iterable<SeenTopic>, isAll = false): void {
    if (this.#knowsAll) return;
    for (const { name, id, partitions } of topics) {
      if (!this.#first.has(name)) this.#first.set(name, { id, count: partitions.length });
    }
    this.#knowsAll = isAll;
  }

  /** Records that the topics in `found` exist, and that the remaining topics in `names` do not. */
  seeNamed(names: readonly string[], found: readonly SeenTopic[]): void {
    this.see(found);
    if (this.#knowsAll) return;
    for (const name of names) if (!this.#first.has(name)) this.#first.set(name, { id: '', count: 0 });
  }

  /**
   * Returns the names of new partitions in the group's topics. `found` contains those of `names` that exist.
   */
  async among(names: readonly string[], found: readonly SeenTopic[]): Promise<ReadonlySet<string>> {
    this.seeNamed(names, found);
    if (!this.#hasLed && this.#committed !== undefined) await this.#findUncommitted(found, this.#committed);
    this.#hasLed = true;
    const newPartitions = new Set(this.#uncommitted);
    for (const topic of found) {
      const first = this.#first.get(topic.name);
      const from = first?.id === topic.id ? first.count : 0;
      for (const topicPartition of placesOf(topic).slice(from))
        newPartitions.add(topicPartitionKey(topicPartition));
    }
    return newPartitions;
  }

  async #findUncommitted(topics: readonly SeenTopic[], committed: CommittedByName): Promise<void> {
    const offsets = await committed(topics.flatMap(placesOf));
    for (const topic of topics) {
      const partitions = placesOf(topic).map(topicPartitionKey);
      const without = partitions.filter((name) => !offsets.has(name));
      if (without.length < partitions.length) for (const name of without) this.#uncommitted.add(name);
    }
  }
}

function placesOf({ name: topic, partitions }: SeenTopic): TopicPartition[] {
  return partitions.map((_, partition) => ({ topic, partition }));
}
