// The partitions whose fetched batches wait for the application. They take turns, and each batch is validated
// and advances the position of its partition when it is taken.
import { TidemarkError } from '@tidemark/core';
import {
  batchCrcIsValid,
  batchIsControl,
  batchLastOffset,
  batchLeaderEpoch,
  batchMagic,
  batchRecordCount,
  batchSizeBytes,
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
} from '@tidemark/record';
import type { ConsumerMetrics } from './consumer-metrics.ts';
import type { ConsumerPartition } from './consumer-partition.ts';

/** A complete, validated batch. */
export interface FetchedBatch {
  readonly partition: ConsumerPartition;
  readonly bytes: Uint8Array;
  /** The application's position before the batch was taken. */
  readonly fromOffset: number;
  /**
   * The batch has no records for the application: it is empty or a transaction marker, or its transaction was
   * aborted.
   */
  readonly isSkipped: boolean;
}

interface ReadyPartitionsOptions {
  readonly metrics: ConsumerMetrics;
  readonly checkCrcs: boolean;
  /** Called when a batch begins to wait for the handler of the previous one. */
  readonly onBlocked: (partition: ConsumerPartition) => void;
  /** Called when a partition that is draining or was rejected has no batches left. */
  readonly onUsedUp: (partition: ConsumerPartition) => void;
  readonly onCorrupt: (partition: ConsumerPartition, error: TidemarkError) => void;
}

export class ReadyPartitions {
  readonly #options: ReadyPartitionsOptions;
  /** The partitions in round-robin order. */
  readonly #ready = new Set<ConsumerPartition>();

  constructor(options: ReadyPartitionsOptions) {
    this.#options = options;
  }

  add(partition: ConsumerPartition): void {
    this.#ready.add(partition);
  }

  delete(partition: ConsumerPartition): void {
    this.#ready.delete(partition);
  }

  clear(): void {
    this.#ready.clear();
  }

  /** See `Fetcher.take`. */
  take(withSkipped: boolean): FetchedBatch | undefined {
    for (const partition of this.#ready) {
      if (partition.inProcess && partition.blockedSinceMs === undefined) this.#options.onBlocked(partition);
      if (partition.withheld || partition.inProcess) continue;
      const taken = this.#takeFrom(partition, withSkipped);
      if (taken !== undefined) return taken;
    }
    return undefined;
  }

  #takeFrom(partition: ConsumerPartition, withSkipped: boolean): FetchedBatch | undefined {
    const taken = this.#nextBatch(partition, withSkipped);
    if (taken !== undefined) return taken;
    this.#ready.delete(partition);
    // A rejected fetch is handled only after all fetched batches are delivered, which is now the case.
    if (partition.rejection !== undefined) this.#options.onUsedUp(partition);
    return undefined;
  }

  #nextBatch(partition: ConsumerPartition, withSkipped: boolean): FetchedBatch | undefined {
    for (let chunk = partition.chunk; chunk !== undefined; chunk = partition.chunk) {
      const { bytes, at, window, filter } = chunk;
      const sizeBytes = this.#checkedSize(partition, bytes, at);
      if (sizeBytes === undefined) return undefined;
      chunk.at = at + sizeBytes;
      if (window !== undefined) {
        window.left(sizeBytes);
        this.#options.metrics.prefetchedBytes -= sizeBytes;
      }
      if (chunk.at >= bytes.length) {
        partition.shift();
        // Rotate the partitions after each chunk.
        this.#ready.delete(partition);
        if (partition.chunk !== undefined) this.#ready.add(partition);
        else if (partition.isDraining) this.#options.onUsedUp(partition);
      }
      const isAborted = filter?.isAborted(bytes, at) === true;
      const fromOffset = partition.position;
      const lastOffset = batchLastOffset(bytes, at);
      if (lastOffset < fromOffset) continue;
      partition.position = lastOffset + 1;
      partition.takenEpoch = batchLeaderEpoch(bytes, at);
      const isSkipped = isAborted || batchIsControl(bytes, at) || batchRecordCount(bytes, at) === 0;
      if (isSkipped && !withSkipped) continue;
      this.#options.metrics.batchesConsumed += 1;
      this.#options.metrics.bytesConsumed += sizeBytes;
      // Use a plain Uint8Array, because Buffer.subarray is several times slower.
      const batch = new Uint8Array(bytes.buffer, bytes.byteOffset + at, sizeBytes);
      return { partition, bytes: batch, fromOffset, isSkipped };
    }
    return undefined;
  }

  /**
   * Size of the batch at `at`. A corrupt batch stops the partition, so that no records are skipped silently,
   * and returns undefined.
   */
  #checkedSize(partition: ConsumerPartition, bytes: Uint8Array, at: number): number | undefined {
    const sizeBytes = bytes.length - at < BATCH_HEADER_BYTES ? -1 : batchSizeBytes(bytes, at);
    let fault: string | undefined;
    if (sizeBytes < BATCH_HEADER_BYTES || at + sizeBytes > bytes.length) {
      fault = `its size is ${sizeBytes} bytes, but there are only ${bytes.length - at}`;
    } else if (batchMagic(bytes, at) !== BATCH_MAGIC) {
      fault = `its format version is ${batchMagic(bytes, at)}, not ${BATCH_MAGIC}`;
    } else if (this.#options.checkCrcs && !batchCrcIsValid(bytes, at)) {
      fault = `its CRC does not match; seek to ${batchLastOffset(bytes, at) + 1} to skip it`;
    }
    if (fault === undefined) return sizeBytes;
    const text = `the batch at ${partition.name}@${partition.position} is corrupt: ${fault}`;
    this.#options.onCorrupt(partition, new TidemarkError('CORRUPT_MESSAGE', text));
    return undefined;
  }
}
