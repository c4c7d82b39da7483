// Sends the batches of one producer ID and epoch by the rules of Java's Sender. A request has one batch for
// each partition of its broker, and up to five requests are in flight, from the first batch of a partition
// on. A failed batch is sent again once all earlier ones are acknowledged. Batches are retried without a time
// limit.

import { type ErrorName, errorTable, partitionName } from '@tidemark/core';
import { kafkaApis, type ResponseOf } from '@tidemark/kafka';
import { type CompressionType } from '@tidemark/record';
import { batchOf } from '../cluster/loads/record-batch.ts';
import {
  BACKOFF_MS,
  type DecodedResponse,
  errorOf,
  type KafkaClient,
  REQUEST_TIMEOUT_MS,
  type TopicPartition,
} from './kafka-client.ts';

export interface SenderOptions {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly transactionalId: string | null;
  /** Of Produce. */
  readonly version: number;
  readonly compression: CompressionType;
}

type PartitionResponse = DecodedResponse<
  ResponseOf<typeof kafkaApis.produce>
>['responses'][number]['partitionResponses'][number];

interface Batch {
  readonly queue: Queue;
  readonly values: readonly string[];
  readonly bytes: Uint8Array;
  state: 'new' | 'in-flight' | 'failed' | 'acknowledged';
  /** Whether all earlier batches were acknowledged when it was last sent. */
  wasOldest: boolean;
  readonly resolve: (baseOffset: number | undefined) => void;
}

interface Queue extends TopicPartition {
  readonly name: string;
  /** From the oldest batch that is not acknowledged. */
  readonly batches: Batch[];
  nextSequence: number;
  isBackingOff: boolean;
  gaps: number;
}

/** `max.in.flight.requests.per.connection`, and the number of batches that a leader remembers. */
const MAX_IN_FLIGHT = 5;
/** How many times in a row a batch may be out of sequence although all earlier ones are acknowledged. */
const MAX_GAPS = 30;
const SEQUENCE_ERRORS: ReadonlySet<ErrorName> = new Set([
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
]);
/** The coordinator has ended the transaction, for example after its timeout. */
export const TRANSACTION_ERRORS: ReadonlySet<ErrorName> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'PRODUCER_FENCED',
  'INVALID_TXN_STATE',
  'INVALID_PRODUCER_ID_MAPPING',
  'TRANSACTION_ABORTABLE',
]);

export class BatchSender {
  readonly #client: KafkaClient;
  readonly #options: SenderOptions;
  readonly #queues = new Map<string, Queue>();
  #isClosed = false;
  lastError = 'there was no leader';

  constructor(client: KafkaClient, options: SenderOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** The number of batches of the partition that are not acknowledged. */
  pending({ topic, partition }: TopicPartition): number {
    return this.#queues.get(partitionName(topic, partition))?.batches.length ?? 0;
  }

  /**
   * Adds a batch for the next `drain`. Resolves with its base offset, or with undefined if the sender is
   * closed first.
   */
  append({ topic, partition }: TopicPartition, values: readonly string[]): Promise<number | undefined> {
    if (this.#isClosed) return Promise.resolve(undefined);
    const name = partitionName(topic, partition);
    const queue = this.#queues.get(name) ?? {
      topic,
      partition,
      name,
      batches: [],
      nextSequence: 0,
      isBackingOff: false,
      gaps: 0,
    };
    this.#queues.set(name, queue);
    const { producerId, producerEpoch, transactionalId, compression } = this.#options;
    const isTransactional = transactionalId !== null;
    const bytes = batchOf(values, {
      producerId,
      producerEpoch,
      baseSequence: queue.nextSequence,
      isTransactional,
      compression,
    });
    queue.nextSequence += values.length;
    return new Promise((resolve) =>
      queue.batches.push({ queue, values, bytes, state: 'new', wasOldest: false, resolve }),
    );
  }

  /** Sends everything that may be sent. */
  drain(): void {
    while (!this.#isClosed) {
      const requests = new Map<number, Batch[]>();
      for (const queue of this.#queues.values()) {
        const batch = nextOf(queue);
        if (batch === undefined) continue;
        const broker = this.#client.leaderOf(queue)?.broker;
        if (broker === undefined) this.#backOff(queue, this.#client.refresh());
        else if (this.#client.requestsInFlight(broker) < MAX_IN_FLIGHT)
          requests.set(broker, [...(requests.get(broker) ?? []), batch]);
      }
      if (requests.size === 0) return;
      for (const [broker, batches] of requests) void this.#send(broker, batches);
    }
  }

  /** Abandons all batches. Those in flight may still be written. */
  close(): void {
    this.#isClosed = true;
    for (const { batches } of this.#queues.values()) for (const { resolve } of batches) resolve(undefined);
  }

  async #send(broker: number, batches: readonly Batch[]): Promise<void> {
    const { transactionalId, version } = this.#options;
    const topics = new Map<
      string,
      { name: string; topicId: string; partitionData: { index: number; records: Uint8Array }[] }
    >();
    for (const batch of batches) {
      const { queue } = batch;
      batch.state = 'in-flight';
      batch.wasOldest = queue.batches[0] === batch;
      const topic = topics.get(queue.topic) ?? {
        name: queue.topic,
        topicId: this.#client.leaderOf(queue)!.topicId,
        partitionData: [],
      };
      topics.set(queue.topic, topic);
      topic.partitionData.push({ index: queue.partition, records: batch.bytes });
    }
    const request = {
      transactionalId,
      acks: -1,
      timeoutMs: REQUEST_TIMEOUT_MS * 0.8,
      topicData: [...topics.values()],
    };
    const response = await this.#client.send(broker, kafkaApis.produce, version, request);
    for (const batch of batches) {
      const { topic, partition, name } = batch.queue;
      const { topicId } = topics.get(topic)!;
      const result = response?.responses
        .find((each) => each.name === topic || each.topicId === topicId)
        ?.partitionResponses.find(({ index }) => index === partition);
      if (response !== undefined && result === undefined) {
        this.#client.world.violations.report('protocol-error', `a Produce response lacks ${name}`);
      }
      if (result?.errorCode === 0) this.#acknowledge(batch, result.baseOffset);
      else this.#fail(batch, result);
    }
    this.drain();
  }

  #acknowledge(batch: Batch, baseOffset: number): void {
    const { queue, values } = batch;
    const { work } = this.#client.world;
    work.records += values.length;
    work.batches++;
    batch.state = 'acknowledged';
    queue.gaps = 0;
    while (queue.batches[0]?.state === 'acknowledged') queue.batches.shift();
    batch.resolve(baseOffset);
  }

  #fail(batch: Batch, result: PartitionResponse | undefined): void {
    const client = this.#client;
    const { queue } = batch;
    const error = errorOf(result?.errorCode ?? 0) ?? 'NETWORK_EXCEPTION';
    const detail = `${queue.name}, ${batch.values[0]}: ${result?.errorMessage ?? 'no response'}`;
    batch.state = 'failed';
    client.world.clock.trace.note('not produced', client.name, error, detail);
    if (batch.wasOldest) this.lastError = `${error}, ${detail}`;
    if (SEQUENCE_ERRORS.has(error)) {
      if (batch.wasOldest && ++queue.gaps === MAX_GAPS) {
        const what = `${client.name}: the leader reports a gap, but all earlier batches are acknowledged: ${detail}`;
        client.world.violations.report('lost-write', what);
      }
      this.#backOff(queue, client.sleep(BACKOFF_MS));
    } else if (this.#options.transactionalId !== null && TRANSACTION_ERRORS.has(error)) this.close();
    else if (!errorTable[error].retriable) {
      client.reportFatal('Produce', error, detail);
      this.close();
    } else if (result === undefined || !client.redirect(queue, result.currentLeader)) {
      this.#backOff(queue, client.refresh());
    }
  }

  #backOff(queue: Queue, until: Promise<void>): void {
    if (queue.isBackingOff) return;
    queue.isBackingOff = true;
    void until.then(() => {
      queue.isBackingOff = false;
      this.drain();
    });
  }
}

function nextOf({ batches, isBackingOff }: Queue): Batch | undefined {
  if (isBackingOff) return undefined;
  const at = batches.findIndex(({ state }) => state === 'new' || state === 'failed');
  const batch = batches[at];
  return at < (batch?.state === 'failed' ? 1 : MAX_IN_FLIGHT) ? batch : undefined;
}
