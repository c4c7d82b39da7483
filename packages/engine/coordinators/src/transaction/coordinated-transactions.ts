// The transactions of one `__transaction_state` partition: what `TransactionShard` cannot do alone, because
// it needs producer IDs from the controller or other brokers.

import { deferred, fixedBackoff, retryUntilDone, settledWithin, type Deferred } from '@tidemark/async';
import {
  isFailure,
  failure,
  invariant,
  type Failure,
  type ProducerId,
  type StateGrowth,
} from '@tidemark/core';
import {
  isDecided,
  listPartitions,
  NEEDS_PRODUCER_ID,
  TransactionShard,
  type ListedTransaction,
  type ProducerIdAndEpoch,
  type Transaction,
  type TransactionalId,
  type TransactionFilter,
  type TransactionReply,
  type TransactionRequest,
  type TransactionSettings,
  type TransactionShardTypes,
} from '@tidemark/transaction';
import { CoordinatedPartition, type WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatedPartitionOptions } from '../coordinator/coordinator-options.ts';
import type { PendingResponse } from '../coordinator/pending-requests.ts';
import type { MarkerWriter } from './marker-writer.ts';

export interface CoordinatedTransactionsOptions {
  readonly settings: TransactionSettings;
  readonly newProducerId: () => Promise<ProducerId | Failure>;
  readonly markers: Pick<MarkerWriter, 'writeAll'>;
  /** A prepared transaction is being aborted because of its age. */
  readonly onAbandoned: (prepared: ListedTransaction) => void;
}

type Response = TransactionReply['response'];

const CONCURRENT = failure('CONCURRENT_TRANSACTIONS', 'the transaction is being ended');

/**
 * How long InitProducerId waits for the markers of the previous transaction before its client has to retry.
 */
const MARKER_WAIT_MS = 250;

export class CoordinatedTransactions extends CoordinatedPartition<TransactionShardTypes> {
  readonly #shard: TransactionShard;
  readonly #parts: CoordinatedTransactionsOptions;
  /**
   * Map from each transactional ID whose markers are being written to a promise for their completion. An
   * InitProducerId request removes the entry that it waits for, so at most one request waits per ID.
   */
  readonly #completing = new Map<TransactionalId, Deferred>();

  constructor(options: CoordinatedPartitionOptions, parts: CoordinatedTransactionsOptions) {
    const shard = new TransactionShard(parts.settings, {
      onDecided: (decided) => {
        // Continue in a later microtask, because the shard must not be called from its own callback.
        void Promise.resolve(decided)
          .then((each) => this.#complete(each))
          .catch(options.onFatal);
      },
      onAbandoned: parts.onAbandoned,
    });
    super(options, shard);
    this.#shard = shard;
    this.#parts = parts;
  }

  override send(request: WithoutRequestId<TransactionRequest>): PendingResponse<Response> {
    const completing =
      request.type === 'initProducerId' ? this.#completing.get(request.transactionalId) : undefined;
    if (completing === undefined) return this.#sendNow(request);
    // Let InitProducerId wait briefly for the markers of the previous transaction. The CommitTransaction call
    // begins each transaction with InitProducerId, and would otherwise have to poll.
    this.#completing.delete(request.transactionalId);
    let isCancelled = false;
    let pending: PendingResponse<Response> | undefined;
    const response = settledWithin(this.options.clock, [completing.promise], MARKER_WAIT_MS).then(() =>
      isCancelled ? CONCURRENT : (pending = this.#sendNow(request)).response,
    );
    const cancel = (): void => {
      isCancelled = true;
      pending?.cancel();
    };
    return { response, cancel };
  }

  protected override growthOf({ type, transactionalId }: WithoutRequestId<TransactionRequest>): StateGrowth {
    if (!this.#shard.has(transactionalId)) return 'new';
    return type === 'addPartitions' ? 'existing' : 'required';
  }

  #sendNow(request: WithoutRequestId<TransactionRequest>): PendingResponse<Response> {
    const pending = super.send(request);
    const response = pending.response.then((response) =>
      response === NEEDS_PRODUCER_ID ? this.#sendWithProducerId(request) : response,
    );
    return { response, cancel: () => pending.cancel() };
  }

  describe(
    transactionalId: TransactionalId,
  ): { readonly ok: true; readonly transaction: Transaction } | Failure {
    return this.rejection() ?? this.#shard.describe(transactionalId);
  }

  list(): { readonly ok: true; readonly transactions: Iterable<ListedTransaction> } | Failure {
    return this.rejection() ?? { ok: true, transactions: this.#shard.list() };
  }

  /**
   * Returns prepared transactions to ask a producer about, as `TransactionShard.pollCheckBacks` does. None
   * while this broker cannot end them.
   */
  pollCheckBacks(
    maxCount: number,
    matches: (transactionalId: TransactionalId) => boolean,
  ): readonly ListedTransaction[] {
    const { clock, shardClock = clock } = this.options;
    const nowMs = shardClock.monotonicMs();
    return this.rejection() === undefined ? this.#shard.pollCheckBacks(nowMs, maxCount, matches) : [];
  }

  /**
   * Resolves with undefined when this producer cannot end a transaction of this epoch any more. If it can, it
   * is fenced, and its open transaction is aborted: the response is CONCURRENT_TRANSACTIONS until that is
   * complete.
   */
  async release({ producerId, producerEpoch }: ProducerIdAndEpoch): Promise<Failure | undefined> {
    const listed = this.list();
    if (!listed.ok) return listed;
    for (const { transactionalId, transaction } of listed.transactions) {
      if (transaction.producerId !== producerId) continue;
      if (isDecided(transaction)) return CONCURRENT;
      if (transaction.producerEpoch !== producerEpoch) return undefined;
      const timeoutMs = Math.min(transaction.timeoutMs, this.#parts.settings.maxTimeoutMs);
      const fencing = { type: 'initProducerId', transactionalId, timeoutMs, expected: undefined } as const;
      const fenced = await this.send(fencing).response;
      return fenced.ok ? undefined : fenced;
    }
    return undefined;
  }

  /**
   * Removes transactional IDs that are past `transactional.id.expiration.ms`, or that `isDeleted` selects.
   */
  async expire(isDeleted?: TransactionFilter): Promise<void> {
    await this.writeAll(
      (time, maxRecords) => this.#shard.expire(this.confirmed(time), maxRecords, isDeleted),
      this.#parts.settings.maxRecordsPerWrite,
    );
  }

  async #sendWithProducerId(request: WithoutRequestId<TransactionRequest>): Promise<Response> {
    const newProducerId = await this.#parts.newProducerId();
    if (isFailure(newProducerId)) return failure('COORDINATOR_LOAD_IN_PROGRESS', newProducerId.message);
    // The request now carries a new producer ID. The shard can ask for another one only if the state of the
    // transactional ID has changed in the meantime, and the client then retries.
    return super.send({ ...request, newProducerId } as WithoutRequestId<TransactionRequest>).response;
  }

  /** Writes the outcome of a transaction to all of its partitions, and then marks it as complete. */
  async #complete({ transactionalId, transaction }: ListedTransaction): Promise<void> {
    invariant(isDecided(transaction), 'markers are written only for a decided transaction');
    const { producerId, producerEpoch, clientVersion, state } = transaction;
    const marker = {
      producerId,
      producerEpoch,
      transactionVersion: clientVersion,
      coordinatorEpoch: this.options.leading.leaderEpoch,
      committed: state === 'PrepareCommit',
    };
    const partitions = listPartitions(transaction.partitions);
    const completing = deferred();
    this.#completing.set(transactionalId, completing);
    const isWritten = await this.#parts.markers.writeAll(
      partitions,
      marker,
      transaction.updateTimestampMs,
      this.sleeper,
    );
    this.#completing.delete(transactionalId);
    // A waiting InitProducerId request resumes in a later microtask, so it reaches the shard after the
    // `markersWritten` request below.
    completing.resolve();
    if (!isWritten) return;
    const request = { type: 'markersWritten', transactionalId, producerId, producerEpoch } as const;
    await retryUntilDone(
      this.sleeper,
      fixedBackoff(this.options.limits.retryMs),
      async () => this.rejection() === undefined && (await this.submit(request).response).ok,
    );
  }
}
