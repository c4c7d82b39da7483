// Copies records to another topic with all their fields. The offsets are assigned by the target topic.
import { Consumer, Producer, type ConsumerBatch, type TopicPartition } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { ACCESS_MODE_CONFIG, UNROUTABLE_POLICY_CONFIG, UNROUTABLE_TOPIC_CONFIG } from '@tidemark/config';
import { replicationFactorOf } from '../moves/reassignment-plan.ts';
import { isMoveSetting } from '../moves/reassignment-throttle.ts';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { resolveReadRanges, type RangeOptions, type PartitionReadRange } from '../records/record-range.ts';

/** With these settings, the target would not store the copies. */
const NOT_COPIED: ReadonlySet<string> = new Set([
  ACCESS_MODE_CONFIG,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
]);

/**
 * Creates or checks the target topic and returns the partitions of the source. Fails if the target has fewer
 * partitions, because records could not keep their partition.
 */
export async function prepareTopicCopy(
  admin: Admin,
  source: string,
  target: string,
  {
    create = false,
    ignorePartitions = false,
  }: { readonly create?: boolean; readonly ignorePartitions?: boolean },
): Promise<readonly number[]> {
  const { partitions } = await admin.topics.describe(source);
  if (create) {
    const described = await admin.configs.describe({ type: 'topic', name: source });
    const own = described.entries.filter(
      ({ name, source: origin }) =>
        origin === 'dynamic-topic' && !isMoveSetting(name) && !NOT_COPIED.has(name),
    );
    await admin.topics.create({
      name: target,
      partitions: partitions.length,
      replicationFactor: replicationFactorOf(partitions),
      configs: Object.fromEntries(own.map(({ name, value }) => [name, value])),
    });
  } else if (!ignorePartitions) {
    const { length } = (await admin.topics.describe(target)).partitions;
    if (length < partitions.length) {
      throw new OperationError(
        { type: 'too-few-partitions' },
        `topic ${target} has ${length} partitions, fewer than the ${partitions.length} of ${source}`,
      );
    }
  }
  return partitions.map(({ partition }) => partition);
}

export interface RecordCopyOptions {
  /** Partitions of one topic. */
  readonly partitions: readonly TopicPartition[];
  readonly range: RangeOptions;
  readonly target: string;
  /** Lets the producer choose the partitions. */
  readonly ignorePartitions: boolean;
  /** Called after each batch with the totals so far. */
  readonly onProgress?: (records: number, bytes: number) => void;
}

/** Resolves when the copies are acknowledged. If aborted, delivers the records that were already read. */
export async function copyRecords(
  context: OperationContext,
  options: RecordCopyOptions,
): Promise<{ readonly records: number; readonly bytes: number }> {
  const { partitions, range } = options;
  const consumer = new Consumer(context.clientOptions({ 'auto.offset.reset': 'none' }));
  const failures: unknown[] = [];
  const producer = new Producer({
    ...context.clientOptions({}),
    onError: (error) => void failures.push(error),
  });
  const copy = new Copy(producer, options, context.signal);
  try {
    const spans = await resolveReadRanges(consumer, partitions, range);
    await copy.run(consumer, spans, () => failures.length > 0);
  } finally {
    await consumer.close();
    const report = await producer.close();
    if (report.unsentRecords > 0) failures.push(report.firstError);
  }
  if (failures.length > 0) throw failures[0];
  return { records: producer.metrics.recordsAcknowledged, bytes: copy.bytes };
}

class Copy {
  bytes = 0;
  #records = 0;
  readonly #signal: AbortSignal;
  readonly #producer: Producer;
  readonly #target: string;
  readonly #ignoresPartitions: boolean;
  readonly #onProgress: RecordCopyOptions['onProgress'];

  constructor(producer: Producer, options: RecordCopyOptions, signal: AbortSignal) {
    this.#signal = signal;
    this.#producer = producer;
    this.#target = options.target;
    this.#ignoresPartitions = options.ignorePartitions;
    this.#onProgress = options.onProgress;
  }

  /** Runs until all spans are copied, `hasFailed` returns true, or the signal is aborted. */
  async run(
    consumer: Consumer,
    spans: readonly PartitionReadRange[],
    hasFailed: () => boolean,
  ): Promise<void> {
    const open = new Map(
      spans
        .filter(({ fromOffset, endOffset }) => fromOffset < endOffset)
        .map((span) => [span.partition, span]),
    );
    if (open.size === 0) return;
    consumer.assign(
      [...open.values()].map(({ topic, partition, fromOffset }) => ({
        topic,
        partition,
        position: fromOffset,
      })),
    );
    for await (const batch of consumer.batches({ signal: this.#signal, withEmpty: true })) {
      const span = open.get(batch.partition);
      if (span === undefined) continue;
      await this.#batch(batch, span);
      if (batch.lastOffset + 1 >= span.endOffset) open.delete(batch.partition);
      this.#onProgress?.(this.#records, this.bytes);
      if (open.size === 0 || hasFailed()) return;
    }
  }

  async #batch(batch: ConsumerBatch<Uint8Array, Uint8Array>, span: PartitionReadRange): Promise<void> {
    const cursor = batch.cursor();
    const partition = this.#ignoresPartitions ? undefined : batch.partition;
    while (cursor.next()) {
      if (cursor.offset < span.skipBelow) continue;
      if (cursor.offset >= span.endOffset) break;
      const { timestampMs } = cursor;
      const [key, value] = [cursor.key(), cursor.value()];
      const headers = cursor.headerCount === 0 ? [] : cursor.headers();
      this.#records++;
      this.bytes += Math.max(0, cursor.keyLength) + Math.max(0, cursor.valueLength);
      const takesMore = this.#producer.sendBytes(this.#target, partition, key, value, headers, timestampMs);
      if (!takesMore) await this.#producer.ready();
    }
    batch.check(cursor);
  }
}
