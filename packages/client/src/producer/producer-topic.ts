// A topic that a producer writes to. It has a queue for each partition, and chooses one for each record.
import { TidemarkError } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';
import { errorMessageOf } from '../handler-outcome.ts';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { PartitionQueue, type RetiredEpochs } from './partition-queue.ts';
import {
  StickyPartition,
  availablePartitions,
  checkChosenPartition,
  hashedPartition,
  type Partitioner,
  type PartitionerInput,
} from './partitioner.ts';

interface PartitioningOptions {
  readonly settings: ProducerSettings;
  readonly random: () => number;
  readonly partitioner: Partitioner | undefined;
  readonly isUnavailable: (brokerId: number) => boolean;
}

export class ProducerTopic {
  readonly name: string;
  readonly queues: PartitionQueue[] = [];
  /** Undefined until the first call of `learn`. */
  info: TopicInfo | undefined;
  /** The part of `buffer.memory` that the topic's batches occupy. */
  heldBytes = 0;
  readonly #partitioner: Partitioner | undefined;
  readonly #batchSize: number;
  readonly #sticky: StickyPartition;
  /** Whether a batch was opened since the sticky partition was chosen. */
  #stickyUsed = false;
  #available: readonly number[] = [];

  constructor(name: string, options: PartitioningOptions, batchSize: number) {
    const { random, settings, isUnavailable } = options;
    const load = (partition: number): number => {
      const queue = this.queues[partition];
      return queue === undefined ? 0 : queue.waiting + queue.inFlight;
    };
    this.name = name;
    this.#partitioner = options.partitioner;
    this.#batchSize = batchSize;
    this.#sticky = new StickyPartition(
      random,
      settings.adaptivePartitioning ? { load, isUnavailable } : undefined,
    );
  }

  /** Applies new metadata, and adds a queue for each new partition. */
  learn(info: TopicInfo, retiredEpochs: RetiredEpochs): void {
    this.info = info;
    this.#available = availablePartitions(info);
    for (let partition = this.queues.length; partition < info.partitions.length; partition++) {
      this.queues.push(new PartitionQueue(this.name, partition, retiredEpochs));
    }
  }

  /**
   * Chooses the record's partition. The topic must be known, and `wanted` must be one of its partitions.
   * Throws INVALID_PARTITIONS if the partitioner chooses a partition that does not exist.
   */
  queueFor(
    wanted: number | undefined,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    bytes: number,
  ): PartitionQueue {
    const info = this.info!;
    let partition =
      wanted ?? this.#choose(info, key, value) ?? hashedPartition(key, headers, info.partitions.length);
    if (partition < 0) {
      partition = this.#sticky.current(info);
      if (!this.#staysSticky(this.queues[partition]!, bytes)) {
        if (this.#stickyUsed) partition = this.#sticky.next(info);
        this.#stickyUsed = true;
      }
    }
    return this.queues[partition]!;
  }

  /** Returns the choice of the custom partitioner, if there is one. */
  #choose(info: TopicInfo, key: Uint8Array | null, value: Uint8Array | null): number | undefined {
    const partitioner = this.#partitioner;
    if (partitioner === undefined) return undefined;
    const partitionCount = info.partitions.length;
    const chosen = chosenBy(partitioner, {
      topic: this.name,
      key,
      value,
      partitionCount,
      available: this.#available,
    });
    return chosen === undefined ? undefined : checkChosenPartition(info, chosen);
  }

  /**
   * Whether a record without a key stays on the current sticky partition. The partition changes after every
   * `batch.size` bytes, even if its batch can grow further, so that a backlogged partition does not attract
   * more records.
   */
  #staysSticky({ open }: PartitionQueue, bytes: number): boolean {
    return open !== undefined && (open.builder.sizeBytes % this.#batchSize) + bytes <= this.#batchSize;
  }
}

/**
 * An error in the partitioner fails only this record. The call may come from processing queued records, where
 * throwing would affect others.
 */
function chosenBy(partitioner: Partitioner, input: PartitionerInput): number | undefined {
  try {
    return partitioner(input);
  } catch (cause) {
    const reason = errorMessageOf(cause);
    const text = `the partitioner failed for a record of topic "${input.topic}": ${reason}`;
    throw new TidemarkError('INVALID_RECORD', text, { cause });
  }
}
