// Adds partitions to transactions at their coordinator, on any broker, before records or offsets are written
// to them (KIP-890).
//
// Contract: `join` resolves within about `RETRY.timeoutMs` plus the timeout of one request. Transient errors
// are retried until then. The number of waiting calls is limited; further ones fail with a retriable error.

import { retry, type RetryPolicy, Sleeper } from '@tidemark/async';
import { flag, integer, struct, text } from '@tidemark/codec';
import {
  coordinatorPartitionFor,
  failure,
  MAX_INT32,
  TRANSACTIONS_TOPIC,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  RETRIABLE_AT_COORDINATOR,
  type BrokerCalls,
  type CallContext,
  type TransactionVerifier,
  type TransactionVerificationRequest,
} from '@tidemark/replica';
import type { TransactionalId } from '@tidemark/transaction';
import { unlessLeaderReplaced } from './replaced-leader.ts';
import type { TransactionCoordinator } from './transaction-coordinator.ts';

export interface AddPartitionsToTxnManagerOptions extends CallContext {
  /** The coordinator on this broker. */
  readonly coordinator: Pick<TransactionCoordinator, 'send'>;
}

/** A partition that is to be added to a transaction, or verified to be part of it. */
export interface AddPartitionsCall {
  readonly transactionalId: string;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly topic: string;
  readonly partition: PartitionIndex;
  /**
   * True if the coordinator should add the partition. False if the client has added it itself, and the
   * coordinator only verifies that.
   */
  readonly isAdded: boolean;
}

/**
 * Maximum number of calls that wait for coordinators. Each holds less than 1 KiB, apart from the batch that
 * waits for it.
 */
const MAX_WAITING = 10_000;
const TIMEOUT_MS = 5_000;
/** Errors after which the coordinator may accept the same request soon. */
const RETRIABLE: ReadonlySet<ErrorName> = new Set([...RETRIABLE_AT_COORDINATOR, 'CONCURRENT_TRANSACTIONS']);
/**
 * The backoff is short, because most producers begin their next transaction while the markers of the previous
 * one are still being written, which takes a few milliseconds.
 */
const RETRY: RetryPolicy = {
  firstMs: 2,
  maxMs: 20,
  timeoutMs: 500,
  isRetriable: ({ error }) => RETRIABLE.has(error),
};

const codec = struct<AddPartitionsCall>({
  transactionalId: text,
  producerId: integer<ProducerId>(Number.MAX_SAFE_INTEGER),
  producerEpoch: integer<ProducerEpoch>(2 ** 15 - 1),
  topic: text,
  partition: integer<PartitionIndex>(MAX_INT32),
  isAdded: flag,
});

export class AddPartitionsToTxnManager implements TransactionVerifier {
  readonly #options: AddPartitionsToTxnManagerOptions;
  readonly #calls: BrokerCalls<AddPartitionsCall, undefined>;
  readonly #sleeper: Sleeper;
  #waiting = 0;

  constructor(options: AddPartitionsToTxnManagerOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#calls = batchedCalls(options, {
      kind: requestKinds.transactionJoins,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch) => this.#handle(batch),
    });
  }

  /**
   * Adds or verifies the partition of a Produce request, and translates the coordinator's errors into errors
   * that producers expect from Produce.
   */
  async join({
    partition,
    supportsJoin,
    ...producer
  }: TransactionVerificationRequest): Promise<Failure | undefined> {
    const { topic, partition: index } = partition;
    const failed = await this.request({ ...producer, topic, partition: index, isAdded: supportsJoin });
    if (failed === undefined) return undefined;
    if (failed.error === 'PRODUCER_FENCED') return failure('INVALID_PRODUCER_EPOCH', failed.message);
    // NOT_ENOUGH_REPLICAS tells the producer that nothing was written, and every client retries it.
    return RETRIABLE.has(failed.error) ? failure('NOT_ENOUGH_REPLICAS', failed.message) : failed;
  }

  /**
   * Resolves with undefined when the coordinator has persisted that the partition belongs to the transaction.
   */
  async request(request: AddPartitionsCall): Promise<Failure | undefined> {
    // Reject a producer ID or epoch that is out of range here, because the request to the coordinator could
    // not encode it.
    if (!isProducer(request)) return failure('INVALID_PRODUCER_ID_MAPPING');
    if (this.#waiting >= MAX_WAITING) {
      const message = `${this.#waiting} partitions are waiting for transaction coordinators: try again later`;
      return failure('COORDINATOR_LOAD_IN_PROGRESS', message);
    }
    this.#waiting += 1;
    try {
      return await retry(this.#sleeper, RETRY, () => this.#callCoordinator(request));
    } finally {
      this.#waiting -= 1;
    }
  }

  close(): void {
    this.#sleeper.close();
  }

  /**
   * Calls the coordinator, and stops waiting if it is replaced. The abandoned request is harmless if it
   * arrives late: a verification changes nothing, and partitions are added only with transaction version 2,
   * in which each transaction has a new epoch.
   */
  #callCoordinator(request: AddPartitionsCall): Promise<Failure | undefined> {
    const { transactionalId } = request;
    const count = this.#options.image().topicByName(TRANSACTIONS_TOPIC)?.partitions.length ?? 1;
    const call = this.#calls.callCoordinator(TRANSACTIONS_TOPIC, transactionalId, request);
    return unlessLeaderReplaced(
      this.#options,
      TRANSACTIONS_TOPIC,
      coordinatorPartitionFor(transactionalId, count),
      call,
    );
  }

  /** Partitions that are added to the same transaction share one record. */
  async #handle(batch: readonly AddPartitionsCall[]): Promise<readonly (Failure | undefined)[]> {
    const added = new Map<string, AddPartitionsCall[]>();
    const responses = new Map<AddPartitionsCall, Promise<Failure | undefined>>();
    for (const each of batch) {
      const name = `${each.producerId} ${each.producerEpoch} ${each.transactionalId}`;
      if (!each.isAdded) responses.set(each, this.#send('verifyPartitions', [each]));
      else if (added.has(name)) added.get(name)!.push(each);
      else added.set(name, [each]);
    }
    for (const together of added.values()) {
      const response = this.#send('addPartitions', together);
      for (const each of together) responses.set(each, response);
    }
    return Promise.all(batch.map((each) => responses.get(each)!));
  }

  async #send(
    type: 'addPartitions' | 'verifyPartitions',
    partitions: readonly AddPartitionsCall[],
  ): Promise<Failure | undefined> {
    const { transactionalId, producerId, producerEpoch } = partitions[0]!;
    const response = await this.#options.coordinator.send<'addPartitions' | 'verifyPartitions'>({
      type,
      producerId,
      producerEpoch,
      partitions,
      clientVersion: 2,
      transactionalId: transactionalId as TransactionalId,
    }).response;
    return response.ok ? undefined : response;
  }
}

const isProducer = ({ producerId, producerEpoch }: AddPartitionsCall): boolean =>
  Number.isSafeInteger(producerId) && producerId >= 0 && producerEpoch >= 0 && producerEpoch < 2 ** 15;
