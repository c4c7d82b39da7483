// Reads batches, or single records, from the fetcher. The batch being read record by record is the current
// one, until the application seeks or the batch is put back. If a batch contains invalid records, its
// partition stops there.
import { nodeCodecs } from '@tidemark/compression';
import { TidemarkError } from '@tidemark/core';
import { RecordCursor } from '@tidemark/record';
import { ConsumerBatch } from './consumer-batch.ts';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';
import { ConsumerRecord } from './consumer-record.ts';
import type { RecordDeserializers } from './consumer-record.ts';
import type { Fetcher } from '../fetch/fetcher.ts';

/** A batch with its partition and the partition's generation when it was taken. */
export interface ReadBatch<K, V> {
  readonly batch: ConsumerBatch<K, V>;
  readonly partition: ConsumerPartition;
  readonly generation: number;
}

/** Creates a record cursor that skips the CRC check, which is the fetcher's job. */
export function batchCursor(): RecordCursor {
  return new RecordCursor({ codecs: nodeCodecs(), checkCrcs: false });
}

export class RecordReader<K, V> {
  readonly #fetcher: Fetcher;
  readonly #deserializers: RecordDeserializers<K, V>;
  readonly #cursor = batchCursor();
  readonly #batchCursor = batchCursor();
  #current: ReadBatch<K, V> | undefined;

  constructor(fetcher: Fetcher, deserializers: RecordDeserializers<K, V>) {
    this.#fetcher = fetcher;
    this.#deserializers = deserializers;
  }

  /** The partition of the record that `next` returned last. */
  get partition(): ConsumerPartition | undefined {
    return this.#current?.partition;
  }

  next(): ConsumerRecord<K, V> | undefined {
    for (;;) {
      const current = this.#current;
      if (current !== undefined && this.#isReading(current.partition)) {
        const { topic, partition } = current.batch;
        if (this.#cursor.next()) {
          return new ConsumerRecord(topic, partition, this.#cursor, this.#deserializers);
        }
        this.#end(current);
        this.#checkWhole(current);
      }
      const read = this.nextBatch(this.#cursor);
      if (read === undefined) return undefined;
      read.batch.cursor();
      this.#current = read;
      read.partition.inReading = true;
    }
  }

  nextBatch(cursor: RecordCursor = this.#batchCursor, withSkipped = false): ReadBatch<K, V> | undefined {
    const taken = this.#fetcher.take(withSkipped);
    if (taken === undefined) return undefined;
    const { partition, bytes, fromOffset, isSkipped } = taken;
    const batch = new ConsumerBatch(bytes, {
      topic: partition.topic,
      partition: partition.partition,
      highWatermark: partition.highWatermark,
      fromOffset,
      isSkipped,
      cursor,
      deserializers: this.#deserializers,
    });
    return { batch, partition, generation: partition.generation };
  }

  /** Offset of the next record for the application; -1 if unknown. */
  position(partition: ConsumerPartition): number {
    return this.#isReading(partition) ? this.#nextOffset() : partition.position;
  }

  /** Returns the rest of the current batch to the partition, which delivers it first next time. */
  putBack(partition: ConsumerPartition): void {
    if (!this.#isReading(partition)) return;
    partition.putBack(this.#current!.batch.bytes, this.#nextOffset());
    this.#end(this.#current!);
  }

  #end({ partition }: ReadBatch<K, V>): void {
    this.#current = undefined;
    partition.inReading = false;
    // The fetcher postpones the handling of a rejected fetch until the current batch is finished, so wake it
    // now.
    if (partition.rejection !== undefined) this.#fetcher.schedule(partition);
  }

  /** Whether the current batch belongs to the partition and is still valid. */
  #isReading(partition: ConsumerPartition): boolean {
    const current = this.#current;
    return current?.partition === partition && current.generation === partition.generation;
  }

  #nextOffset(): number {
    const next = this.#cursor.nextOffset;
    return Math.max(next, this.#current?.batch.firstOffset ?? next);
  }

  /**
   * Detects invalid records despite a correct CRC. Stops the partition there and reports the error through
   * `nextError`.
   */
  #checkWhole({ batch, partition }: ReadBatch<K, V>): void {
    try {
      batch.check(this.#cursor);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      partition.position = Math.max(this.#cursor.nextOffset, batch.firstOffset);
      this.#fetcher.fail(partition, error);
    }
  }
}
