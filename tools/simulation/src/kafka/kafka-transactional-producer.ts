// A transactional Kafka producer. Each transaction writes the same records to two topics, and is committed,
// aborted, or abandoned as by a crashed application. It uses either Kafka's first transaction protocol or the
// second, which bumps the epoch each time (KIP-890).

import { errorTable } from '@tidemark/core';
import { kafkaApis } from '@tidemark/kafka';
import { compressionTypes } from '@tidemark/record';
import { COPY_TARGET_TOPICS, type CopyHistory } from '../clients/copy-history.ts';
import { BatchSender, TRANSACTION_ERRORS } from './batch-sender.ts';
import {
  backoffMs,
  coordinatorTypes,
  errorOf,
  type KafkaClient,
  type TopicPartition,
} from './kafka-client.ts';

const protocols = [
  { produce: 9, endTxn: 3, bumpsEpoch: false },
  { produce: 12, endTxn: 5, bumpsEpoch: true },
] as const;
const INIT_PRODUCER_ID_VERSION = 4;
const ADD_PARTITIONS_VERSION = 3;
const TRANSACTION_TIMEOUT_MS = 3_000;
const ABORT_ONE_IN = 3;
const CRASH_ONE_IN = 12;

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export class KafkaTransactionalProducer {
  readonly #client: KafkaClient;
  readonly #history: CopyHistory;
  readonly #protocol: (typeof protocols)[number];
  #coordinator: number | undefined;
  /** A request got no response, so the coordinator may still get it. */
  #hasLostRequest = false;
  #transactions = 0;
  #faultsStopped = false;
  /** What has not finished yet, or undefined. */
  missing: string | undefined = 'the start of a transactional producer';

  constructor(client: KafkaClient, history: CopyHistory) {
    this.#client = client;
    this.#history = history;
    this.#protocol = client.prng.pick(protocols);
  }

  /** Ends the producer after it has committed one more transaction. */
  stopFaults(): void {
    this.#faultsStopped = true;
  }

  /** `pauseMs`: the average time between two transactions. */
  async run(pauseMs: number): Promise<void> {
    const client = this.#client;
    let producer: Producer | undefined;
    let sender: BatchSender | undefined;
    for (;;) {
      await client.sleep(client.prng.below(2 * pauseMs));
      producer ??= await this.#init();
      if (producer === undefined) continue;
      sender ??= this.#senderOf(producer);
      const isLast = this.#faultsStopped;
      const next: Producer | undefined = await this.#transact(producer, sender, isLast);
      if (next !== undefined && isLast) break;
      // With the first protocol, a late EndTxn would end the next transaction (KAFKA-17754). A new epoch
      // prevents that.
      producer = this.#hasLostRequest && !this.#protocol.bumpsEpoch ? undefined : next;
      if (producer !== undefined && !this.#protocol.bumpsEpoch) continue;
      sender.close();
      sender = undefined;
    }
    this.missing = undefined;
  }

  #senderOf({ producerId, producerEpoch }: Producer): BatchSender {
    const { name: transactionalId, prng } = this.#client;
    const compression = prng.pick(compressionTypes);
    return new BatchSender(this.#client, {
      producerId,
      producerEpoch,
      transactionalId,
      version: this.#protocol.produce,
      compression,
    });
  }

  async #init(): Promise<Producer | undefined> {
    const request = { transactionalId: this.#client.name, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS };
    const producer = await this.#callCoordinator('InitProducerId', (broker) =>
      this.#client.send(broker, kafkaApis.initProducerId, INIT_PRODUCER_ID_VERSION, request),
    );
    this.#hasLostRequest = false;
    return producer;
  }

  /** Returns the producer for the next transaction, or undefined if it has to be initialized again. */
  async #transact(
    producer: Producer,
    sender: BatchSender,
    mustCommit: boolean,
  ): Promise<Producer | undefined> {
    const { name, prng } = this.#client;
    const transaction = `${name}/${++this.#transactions}`;
    const isWritten = await this.#write(producer, sender, transaction);
    if (!isWritten || (!mustCommit && prng.chance(CRASH_ONE_IN))) {
      this.#history.abort(transaction);
      return undefined;
    }
    const committed = mustCommit || !prng.chance(ABORT_ONE_IN);
    if (!committed) this.#history.abort(transaction);
    const { producerId, producerEpoch } = producer;
    const request = { transactionalId: name, producerId, producerEpoch, committed };
    const ended = await this.#callCoordinator('EndTxn', (broker) =>
      this.#client.send(broker, kafkaApis.endTxn, this.#protocol.endTxn, request),
    );
    if (ended === undefined) return undefined;
    if (committed) this.#history.commit(transaction);
    return this.#protocol.bumpsEpoch ? ended : producer;
  }

  /** Returns whether all batches were acknowledged. */
  async #write(producer: Producer, sender: BatchSender, transaction: string): Promise<boolean> {
    const { prng } = this.#client;
    const partitions = COPY_TARGET_TOPICS.map((topic) => ({ topic, partition: 0 }));
    if (!this.#protocol.bumpsEpoch && !(await this.#addPartitions(producer, partitions))) return false;
    const writes: Promise<number | undefined>[] = [];
    for (let batch = prng.below(3); batch >= 0; batch--) {
      const values = Array.from(
        { length: 1 + prng.below(3) },
        (_, at) => `${transaction}/${batch}/${at} ${transaction}`,
      );
      writes.push(...partitions.map((each) => sender.append(each, values)));
    }
    sender.drain();
    this.missing = `an acknowledgement for ${transaction}`;
    return !(await Promise.all(writes)).includes(undefined);
  }

  async #addPartitions(producer: Producer, partitions: readonly TopicPartition[]): Promise<boolean> {
    const request = {
      v3AndBelowTransactionalId: this.#client.name,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: partitions.map(({ topic, partition }) => ({ name: topic, partitions: [partition] })),
    };
    const added = await this.#callCoordinator('AddPartitionsToTxn', async (broker) => {
      const response = await this.#client.send(
        broker,
        kafkaApis.addPartitionsToTxn,
        ADD_PARTITIONS_VERSION,
        request,
      );
      const codes = response?.resultsByTopicV3AndBelow
        .flatMap(({ resultsByPartition }) => resultsByPartition)
        .map(({ partitionErrorCode }) => partitionErrorCode);
      const { code: notAttempted } = errorTable.OPERATION_NOT_ATTEMPTED;
      return codes && { errorCode: codes.find((code) => code !== 0 && code !== notAttempted) ?? 0 };
    });
    return added !== undefined;
  }

  /**
   * Retries until the request succeeds. Returns undefined if the coordinator has ended the transaction or
   * fenced the epoch.
   */
  async #callCoordinator<Response extends { readonly errorCode: number }>(
    request: string,
    send: (broker: number) => Promise<Response | undefined>,
  ): Promise<Response | undefined> {
    const client = this.#client;
    for (let failures = 0; ; failures++) {
      if (failures > 0) await client.sleep(backoffMs(failures - 1));
      this.#coordinator ??= await client.findCoordinator(coordinatorTypes.transaction, client.name);
      if (this.#coordinator === undefined) continue;
      const response = await send(this.#coordinator);
      if (response?.errorCode === 0) return response;
      const error = errorOf(response?.errorCode ?? 0) ?? 'NETWORK_EXCEPTION';
      client.world.clock.trace.note(request, client.name, error);
      this.missing = `${request} of ${client.name} (${error})`;
      this.#hasLostRequest ||= response === undefined;
      if (TRANSACTION_ERRORS.has(error)) return undefined;
      if (error === 'CONCURRENT_TRANSACTIONS') continue;
      if (!errorTable[error].retriable) client.reportFatal(request, error, `broker ${this.#coordinator}`);
      this.#coordinator = undefined;
    }
  }
}
