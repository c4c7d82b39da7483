// An idempotent Kafka producer. Each record has a unique value and is reported to the history.

import { partitionName } from '@tidemark/core';
import { kafkaApis } from '@tidemark/kafka';
import { compressionTypes } from '@tidemark/record';
import { type RecordHistory } from '../cluster/checkers/record-history.ts';
import { BatchSender } from './batch-sender.ts';
import { backoffMs, errorOf, type KafkaClient, type TopicPartition } from './kafka-client.ts';

/**
 * The first with zstd, the first with tagged fields, the first with redirects, and the first with topic IDs.
 */
const PRODUCE_VERSIONS = [7, 9, 10, 13];
const INIT_PRODUCER_ID_VERSION = 4;
/** With more unacknowledged batches for a partition, the application is blocked (`buffer.memory`). */
const MAX_PENDING = 12;

export class KafkaProducer {
  readonly #client: KafkaClient;
  readonly #history: RecordHistory;
  /** The number of records so far, by partition. */
  readonly #written = new Map<string, number>();
  #sender: BatchSender | undefined;
  #pending = 0;

  constructor(client: KafkaClient, history: RecordHistory) {
    this.#client = client;
    this.#history = history;
  }

  /** What has not finished yet, or undefined. */
  get missing(): string | undefined {
    const { name } = this.#client;
    if (this.#sender === undefined) return `a producer ID for ${name}`;
    return this.#pending === 0 ? undefined : `an acknowledgement for ${name} (${this.#sender.lastError})`;
  }

  async start(): Promise<void> {
    const client = this.#client;
    for (let failures = 0; ; failures++) {
      const request = { transactionalId: null, transactionTimeoutMs: 2 ** 31 - 1 };
      const response = await client.send(
        client.anyBroker(),
        kafkaApis.initProducerId,
        INIT_PRODUCER_ID_VERSION,
        request,
      );
      const error = errorOf(response?.errorCode ?? 0);
      if (response !== undefined && error === undefined) {
        const { producerId, producerEpoch } = response;
        const version = client.prng.pick(PRODUCE_VERSIONS);
        const compression = client.prng.pick(compressionTypes);
        this.#sender = new BatchSender(client, {
          producerId,
          producerEpoch,
          transactionalId: null,
          version,
          compression,
        });
        return;
      }
      if (error !== undefined && error !== 'COORDINATOR_LOAD_IN_PROGRESS')
        client.reportFatal('InitProducerId', error, 'no transactional ID');
      await client.sleep(backoffMs(failures));
    }
  }

  /** Sends one batch of 1 to `maxRecords` records to each of the partitions. */
  produce(partitions: readonly TopicPartition[], maxRecords: number): void {
    const sender = this.#sender;
    if (sender === undefined) return;
    for (const each of partitions) {
      if (sender.pending(each) >= MAX_PENDING) continue;
      const name = partitionName(each.topic, each.partition);
      const first = this.#written.get(name) ?? 0;
      const length = 1 + this.#client.prng.below(maxRecords);
      const values = Array.from({ length }, (_, at) => `${this.#client.name}:${first + at}`);
      this.#written.set(name, first + length);
      this.#history.sending(name, values, true);
      this.#pending++;
      void sender.append(each, values).then((baseOffset) => {
        this.#pending--;
        if (baseOffset !== undefined) this.#history.acknowledgedAt(name, values[0]!, baseOffset);
      });
    }
    sender.drain();
  }
}
