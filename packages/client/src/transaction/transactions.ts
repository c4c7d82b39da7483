// The transactions of a producer: connects the state of the transaction with the producer's records, the
// coordinators and the consumer groups whose offsets belong to it.
import { TidemarkError } from '@tidemark/core';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import type { ProducerBatch } from '../producer/producer-batch.ts';
import type { ProducerId } from '../producer/producer-identity.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { CheckBackResponder, type CheckBackResponderOptions } from './check-back-responder.ts';
import { CommitVisibilityWaiter } from './commit-visibility-waiter.ts';
import { groupOffsetSource, type GroupMetadata, type OffsetSource } from './group-metadata.ts';
import { PreparedTransaction, preparedTransactionToken } from './prepared-transaction.ts';
import { TransactionCoordinatorClient } from './transaction-coordinator-client.ts';
import { isAbortedByCoordinator, ProducerFenced, transactionTimedOutError } from './transaction-errors.ts';
import { TransactionManager, type TransactionRecords } from './transaction-manager.ts';
import { TransactionSession } from './transaction-session.ts';
import { Transaction, type CommitTransactionOptions, type TransactionOwner } from './transaction.ts';

type StoredBatch = Pick<ProducerBatch, 'partition' | 'recordCount' | 'topic'>;

export class Transactions {
  readonly manager: TransactionManager;
  readonly #settings: ProducerSettings;
  readonly #wiring: Wiring;
  readonly #coordinator: TransactionCoordinatorClient;
  readonly #responses: CheckBackResponder;
  readonly #visible: CommitVisibilityWaiter;
  readonly #session: TransactionSession | undefined;
  /** The producer ID that `start` has requested, until the first call takes it. */
  #early: Promise<ProducerId> | undefined;

  constructor(
    settings: ProducerSettings,
    wiring: Wiring,
    records: TransactionRecords,
    { callback, onError }: Pick<CheckBackResponderOptions, 'callback' | 'onError'>,
  ) {
    const { transactionalId, transactionTimeoutMs, maxBlockMs } = settings;
    this.#settings = settings;
    this.#wiring = wiring;
    this.#visible = new CommitVisibilityWaiter(settings, wiring);
    const coordinator = new TransactionCoordinatorClient(settings, wiring);
    this.#coordinator = coordinator;
    this.#responses = new CheckBackResponder({ settings, wiring, callback, onError });
    this.manager = new TransactionManager({
      transactionalId,
      transactionTimeoutMs,
      maxBlockMs,
      records,
      coordinator: {
        init: (current) => this.#takeEarly() ?? this.#init(current),
        prepare: (current) => coordinator.prepare(current),
        end: (current, commit) => coordinator.end(current, commit),
      },
    });
    const { transactionSessionMs: timeoutMs } = settings;
    if (timeoutMs !== undefined)
      this.#session = new TransactionSession({
        clock: wiring.clock,
        timeoutMs,
        coordinator,
        manager: this.manager,
      });
  }

  /**
   * Requests the producer ID before the first call needs it. This aborts the open transaction of an earlier
   * producer, whose offsets would otherwise delay the consumer that the application reads from first. The
   * first call gets the result. If the request has failed by then, that call repeats it.
   */
  start(): void {
    const early = this.#init(undefined);
    this.#early = early;
    early.catch(() => {
      if (this.#early === early) this.#early = undefined;
    });
  }

  async begin(): Promise<void> {
    await this.manager.begin();
    this.#visible.clear();
  }

  /** The leader has stored these records. `baseOffset` is -1 if it no longer knows their offset. */
  stored({ topic, partition, recordCount }: StoredBatch, baseOffset: number): void {
    if (baseOffset >= 0) this.#visible.stored(topic, partition, baseOffset + recordCount - 1);
  }

  sendOffsets(
    consumer: OffsetSource | GroupMetadata,
    offsets: readonly OffsetToCommit[] | undefined,
  ): Promise<void> {
    const source =
      'commitInTransaction' in consumer
        ? consumer
        : groupOffsetSource(consumer, this.#settings, this.#wiring);
    const { maxBlockMs } = this.#settings;
    return this.manager.addOffsets((producer) => source.commitInTransaction(producer, offsets, maxBlockMs));
  }

  async commit(options: CommitTransactionOptions): Promise<void> {
    await this.manager.commit();
    await this.#committed(options);
  }

  /** Runs `work` in a transaction. Commits if it succeeds, otherwise aborts and rejects with the cause. */
  async run<K, V, T>(
    owner: TransactionOwner<K, V>,
    work: (transaction: Transaction<K, V>) => T | Promise<T>,
    options: CommitTransactionOptions,
  ): Promise<T> {
    const result = await this.#attempt(owner, async (transaction) => {
      const done = await work(transaction);
      transaction.end();
      await this.manager.commit();
      return done;
    });
    await this.#committed(options);
    return result;
  }

  /** Runs `work` in a transaction and prepares it. Aborts and rejects with the cause if one of them fails. */
  async prepare<K, V>(
    owner: TransactionOwner<K, V>,
    work: (transaction: Transaction<K, V>) => unknown,
  ): Promise<PreparedTransaction> {
    const prepared = await this.#attempt(owner, async (transaction) => {
      await work(transaction);
      transaction.end();
      return this.manager.prepare();
    });
    const token = preparedTransactionToken(this.#settings.transactionalId, prepared);
    return new PreparedTransaction(token, async (commit, options) => {
      await this.manager.endPrepared(prepared, commit);
      if (commit) await this.#committed(options);
    });
  }

  /** Waits for the end of a transaction, or aborts the open one. Never rejects. */
  async finish(): Promise<void> {
    // Close the responder first, because a starting transaction may be waiting for `onPreparedTransaction`
    // and would block `manager.finish`.
    this.#responses.close();
    await this.manager.finish();
    await this.#session?.leave();
  }

  /** Cancels all background work. Resolves once the producer ID request that `start` made has settled. */
  async close(): Promise<void> {
    this.#responses.close();
    this.#session?.stop();
    this.#coordinator.close();
    await this.#early?.catch(() => undefined);
  }

  #takeEarly(): Promise<ProducerId> | undefined {
    const early = this.#early;
    this.#early = undefined;
    return early;
  }

  /**
   * Requests the producer ID. If an earlier producer has left a prepared transaction, this method ends that
   * transaction and tries again.
   */
  async #init(current: ProducerId | undefined): Promise<ProducerId> {
    this.#responses.hasStarted = false;
    for (;;) {
      try {
        const producer = await this.#coordinator.init(current);
        this.#responses.hasStarted = true;
        return producer;
      } catch (error) {
        if (!(error instanceof TidemarkError) || error.error !== 'INVALID_TXN_STATE') throw error;
        await this.#responses.endEarlier();
      }
    }
  }

  async #attempt<K, V, T>(
    owner: TransactionOwner<K, V>,
    work: (transaction: Transaction<K, V>) => Promise<T>,
  ): Promise<T> {
    await this.begin();
    const transaction = new Transaction(owner);
    this.#session?.keepAlive();
    try {
      return await work(transaction);
    } catch (error) {
      transaction.end();
      throw await this.#abortAfter(error);
    } finally {
      this.#session?.stop();
    }
  }

  async #committed({ waitUntilVisible = false }: CommitTransactionOptions): Promise<void> {
    if (waitUntilVisible) await this.#visible.wait(this.#settings.maxBlockMs);
  }

  /** Aborts the transaction after `cause` was thrown, and returns the error to report to the application. */
  async #abortAfter(cause: unknown): Promise<unknown> {
    // An abort is impossible if the outcome of a commit is unknown or the producer is fenced.
    if (!this.manager.canAbort) return cause;
    const { lastError } = this.manager;
    // If the callback failed only because an earlier record had failed, report the record's error, which is
    // more informative.
    const first = lastError !== undefined && isConsequence(cause, lastError) ? lastError : cause;
    try {
      await this.manager.abort();
    } catch (error) {
      return error instanceof ProducerFenced && first instanceof TidemarkError ? error : first;
    }
    // The abort succeeded, so the producer is not fenced. An error about the epoch or the state therefore
    // means that the coordinator had timed the transaction out.
    const isTimeout = first instanceof TidemarkError && isAbortedByCoordinator(first);
    return isTimeout ? transactionTimedOutError(this.#settings.transactionTimeoutMs, first) : first;
  }
}

const isConsequence = (error: unknown, of: TidemarkError): boolean =>
  error instanceof TidemarkError && error.cause === of;
