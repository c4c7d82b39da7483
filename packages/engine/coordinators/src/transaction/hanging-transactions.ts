// Ends the transaction of a producer in one partition, for an operator (KIP-664).
//
// Contract: the marker must not divide a transaction, so a producer must not commit in other partitions what
// is aborted in this one. The leader of the partition therefore first queries every transaction coordinator.
// The one that knows the producer aborts the whole transaction and fences the producer. The leader writes a
// marker itself only when no coordinator can end the transaction any more.

import { fixedBackoff, retry, Sleeper, type RetryPolicy } from '@tidemark/async';
import { integer, struct } from '@tidemark/codec';
import {
  failure,
  isFailure,
  MAX_INT32,
  OFFSETS_TOPIC,
  partitionName,
  TRANSACTIONS_TOPIC,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicName,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  type BrokerCalls,
  type CallContext,
  type ReplicaManager,
  type TransactionMarker,
} from '@tidemark/replica';
import type { TransactionCoordinator } from './transaction-coordinator.ts';

export interface HangingTransactionsOptions extends CallContext {
  /** The coordinator on this broker. */
  readonly coordinator: Pick<TransactionCoordinator, 'release'>;
  readonly partitions: Pick<ReplicaManager, 'appendMarker' | 'partition'>;
}

export interface HangingTransaction extends Pick<
  TransactionMarker,
  'coordinatorEpoch' | 'producerEpoch' | 'producerId'
> {
  readonly topic: TopicName;
  readonly partition: PartitionIndex;
}

/**
 * Asks the coordinator of partition `index` of `__transaction_state` to fence the producer and abort its
 * transaction, if it knows the producer.
 */
interface ReleaseRequest {
  readonly index: number;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

const TIMEOUT_MS = 5_000;
const RETRY: RetryPolicy = {
  ...fixedBackoff(20),
  isRetriable: ({ error }) => error === 'CONCURRENT_TRANSACTIONS',
};

const codec = struct<ReleaseRequest>({
  index: integer<number>(MAX_INT32),
  producerId: integer<ProducerId>(Number.MAX_SAFE_INTEGER),
  producerEpoch: integer<ProducerEpoch>(2 ** 15 - 1),
});

export class HangingTransactions {
  readonly #options: HangingTransactionsOptions;
  readonly #calls: BrokerCalls<ReleaseRequest, undefined>;
  readonly #sleeper: Sleeper;

  constructor(options: HangingTransactionsOptions) {
    const { coordinator } = options;
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#calls = batchedCalls(options, {
      kind: requestKinds.transactionReleases,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch) =>
        Promise.all(batch.map(({ index, ...producer }) => coordinator.release(index, producer))),
    });
  }

  /**
   * Resolves with undefined when the producer has no open transaction in the partition. Errors:
   * INVALID_PRODUCER_EPOCH and TRANSACTION_COORDINATOR_FENCED if the transaction is a later one;
   * INVALID_REQUEST for `__consumer_offsets`; those of `ReplicaManager.appendMarker`;
   * COORDINATOR_NOT_AVAILABLE, NETWORK_EXCEPTION and similar if a coordinator does not respond, because it
   * might commit the transaction.
   */
  abort(transaction: HangingTransaction, timeoutMs: number): Promise<Failure | undefined> {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + timeoutMs;
    return retry(this.#sleeper, { ...RETRY, timeoutMs }, async () => {
      const open = this.#findOpen(transaction);
      if (open === undefined || isFailure(open)) return open;
      const failed = await this.#release(transaction.producerId, open.epoch);
      return failed ?? this.#append(transaction, open.epoch, endMs - clock.monotonicMs());
    });
  }

  close(): void {
    this.#sleeper.close();
  }

  /** The epoch of the open transaction. Undefined if none is open. */
  #findOpen({
    topic,
    partition: index,
    producerId,
    producerEpoch,
  }: HangingTransaction): { readonly ok: true; readonly epoch: ProducerEpoch } | Failure | undefined {
    if (topic === OFFSETS_TOPIC) {
      const message = `${topic} has no transactions of its own: abort them by transactional ID, with 'tidemark transaction abort'`;
      return failure('INVALID_REQUEST', message);
    }
    const partition = this.#options.partitions.partition(topic, index);
    if (partition === undefined) return failure('NOT_LEADER_OR_FOLLOWER');
    const error = partition.checkLeader(undefined);
    if (error !== undefined) return error;
    const entry = partition.log.producers.get(producerId);
    if (entry === undefined || entry.currentTxnFirstOffset < 0) return undefined;
    if (entry.epoch <= producerEpoch) return { ok: true, epoch: entry.epoch as ProducerEpoch };
    const message = `the open transaction of producer ${producerId} in ${partitionName(topic, index)} has epoch ${entry.epoch}, not ${producerEpoch}`;
    return failure('INVALID_PRODUCER_EPOCH', message);
  }

  /** Resolves with undefined when no coordinator can end the transaction. */
  async #release(producerId: ProducerId, producerEpoch: ProducerEpoch): Promise<Failure | undefined> {
    const coordinators = this.#options.image().topicByName(TRANSACTIONS_TOPIC)?.partitions ?? [];
    const orphan = coordinators.findIndex(({ leader }) => leader < 0);
    if (orphan >= 0) {
      return failure(
        'COORDINATOR_NOT_AVAILABLE',
        `${partitionName(TRANSACTIONS_TOPIC, orphan)} has no leader`,
      );
    }
    const responses = await Promise.all(
      coordinators.map(({ leader }, index) =>
        this.#calls.call(leader as BrokerId, { index, producerId, producerEpoch }),
      ),
    );
    const failures = responses.filter((response) => response !== undefined);
    // CONCURRENT_TRANSACTIONS means that the producer's coordinator is ending the transaction. It takes
    // precedence, because errors of the other coordinators then do not matter.
    return failures.find(({ error }) => error === 'CONCURRENT_TRANSACTIONS') ?? failures[0];
  }

  #append(
    { topic, partition, producerId, coordinatorEpoch }: HangingTransaction,
    producerEpoch: ProducerEpoch,
    timeoutMs: number,
  ): Promise<Failure | undefined> {
    const { image, partitions } = this.#options;
    const topicId = image().topicByName(topic)?.id;
    if (topicId === undefined) return Promise.resolve(failure('UNKNOWN_TOPIC_OR_PARTITION'));
    const marker = {
      producerId,
      producerEpoch,
      coordinatorEpoch,
      transactionVersion: 0,
      committed: false,
    } as const;
    return partitions.appendMarker({ topic, topicId, partition }, marker, Math.max(0, timeoutMs));
  }
}
