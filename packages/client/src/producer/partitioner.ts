// Chooses the partition of each record. Keys are hashed as in Kafka, so that all clients agree. Records
// without a key fill one partition's batch before moving to another (KIP-480, KIP-794), which results in full
// batches and an even load.
import { TidemarkError } from '@tidemark/core';
import { partitionForKey, RECORD_ID_HEADER, type RecordHeader } from '@tidemark/record';
import type { TopicInfo } from '../metadata/cluster-info.ts';

export { partitionForKey };

export interface PartitionerInput {
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly partitionCount: number;
  /** Partitions with a leader. Empty if there are none. */
  readonly available: readonly number[];
}

/** Returns a partition from 0 to partitionCount - 1, or `undefined` to use the default. */
export type Partitioner = (input: PartitionerInput) => number | undefined;

/** Distributes records over the available partitions in turn, regardless of their keys. */
export function roundRobinPartitioner(): Partitioner {
  const nextIndexes = new Map<string, number>();
  return ({ topic, partitionCount, available }) => {
    const nextIndex = nextIndexes.get(topic) ?? 0;
    nextIndexes.set(topic, nextIndex + 1);
    return available.length > 0 ? available[nextIndex % available.length]! : nextIndex % partitionCount;
  };
}

/**
 * Returns the partition for the key, or else for the record ID, because only the same partition recognizes a
 * retry. Returns -1 for a record that has neither.
 */
export function hashedPartition(
  key: Uint8Array | null,
  headers: readonly RecordHeader[],
  partitionCount: number,
): number {
  const hashed = key ?? headers.findLast(isRecordId)?.value;
  return hashed == null ? -1 : partitionForKey(hashed, partitionCount);
}

const isRecordId = ({ key }: RecordHeader): boolean => key === RECORD_ID_HEADER;

export function availablePartitions(info: TopicInfo): number[] {
  return info.partitions.filter(({ leaderId }) => leaderId >= 0).map(({ partition }) => partition);
}

/** Validates a partitioner's choice. Throws INVALID_PARTITIONS if the partition does not exist. */
export function checkChosenPartition(info: TopicInfo, partition: number): number {
  const { length: count } = info.partitions;
  if (Number.isInteger(partition) && partition >= 0 && partition < count) return partition;
  const text = `the partitioner chose partition ${partition} of topic "${info.name}", which has partitions 0 to ${count - 1}`;
  throw new TidemarkError('INVALID_PARTITIONS', text);
}

/** Load information for adaptive partitioning; undefined if it is disabled. */
export interface PartitionLoads {
  /** Number of batches of the partition that are queued or in flight. */
  load(partition: number): number;
  /** The broker has accepted nothing for partitioner.availability.timeout.ms. */
  isUnavailable(leaderId: number): boolean;
}

/** The partition for records without a key, until its batch is full. */
export class StickyPartition {
  readonly #random: () => number;
  readonly #loads: PartitionLoads | undefined;
  #partition = -1;

  constructor(random: () => number, loads?: PartitionLoads) {
    this.#random = random;
    this.#loads = loads;
  }

  current(info: TopicInfo): number {
    // A recreated topic can have fewer partitions.
    return this.#partition < 0 || this.#partition >= info.partitions.length
      ? this.next(info)
      : this.#partition;
  }

  /**
   * Chooses another available partition at random. If their loads differ, partitions with more queued batches
   * are chosen less often (KIP-794).
   */
  next(info: TopicInfo): number {
    const available = availablePartitions(info);
    let choice = available.length > 0 ? available : info.partitions.map(({ partition }) => partition);
    const loads = this.#loads;
    if (loads !== undefined) {
      const taking = choice.filter((partition) => !loads.isUnavailable(info.partitions[partition]!.leaderId));
      if (taking.length > 0) choice = taking;
      const weighed = this.#byLoad(
        choice,
        choice.map((partition) => loads.load(partition)),
      );
      if (weighed !== undefined) return (this.#partition = weighed);
    }
    const others = choice.length > 1 ? choice.filter((partition) => partition !== this.#partition) : choice;
    this.#partition = others[Math.floor(this.#random() * others.length)] ?? 0;
    return this.#partition;
  }

  /**
   * Weights each partition with `largest load + 1 - own load`, like Kafka's BuiltInPartitioner. Undefined if
   * all loads are equal.
   */
  #byLoad(choice: readonly number[], loads: readonly number[]): number | undefined {
    const most = Math.max(...loads);
    if (loads.every((load) => load === most)) return undefined;
    const total = loads.reduce((sum, load) => sum + most + 1 - load, 0);
    let left = this.#random() * total;
    for (const [at, load] of loads.entries()) {
      left -= most + 1 - load;
      if (left < 0) return choice[at];
    }
    return choice.at(-1);
  }
}
