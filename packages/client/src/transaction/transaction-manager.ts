// The state of a transactional producer: at most one open transaction, and the producer ID and epoch of its
// records. Each transaction has an epoch of its own, which the coordinator returns at the end of the previous
// one (KIP-890). Partitions join with their first batch.
//
// Contract: a transaction is committed only if all of its records are stored. After a failed record it can
// only be aborted. If the response to a commit or abort is lost, the same request is repeated until the
// outcome is known.
import { invariant, TidemarkError, type ErrorName } from '@tidemark/core';
import type { ProducerId, ProducerIdSource, TransactionalProducer } from '../producer/producer-identity.ts';
import { preparedTransactionToken, type PreparedIdentity } from './prepared-transaction.ts';
import type { TransactionCoordinatorClient } from './transaction-coordinator-client.ts';
import {
  transactionAbortedError,
  outcomeForgottenError,
  isAbortedByCoordinator,
  isFenced,
  PreparedTransactionEnded,
  ProducerFenced,
  transactionTimedOutError,
  TransactionOutcomeUnknown,
  outcomeUnconfirmedError,
  type FencedOutcome,
} from './transaction-errors.ts';

/** The records of the producer. */
export interface TransactionRecords {
  /** Fails all records that are not in flight. */
  fail(error: TidemarkError): void;
  /** Resolves when all records are stored or have failed. */
  flush(): Promise<void>;
  /**
   * Restarts the sequence numbers for a new producer epoch. Called only while no records are waiting or in
   * flight.
   */
  beginEpoch(): void;
}

export interface TransactionManagerOptions {
  readonly transactionalId: string;
  readonly transactionTimeoutMs: number;
  readonly maxBlockMs: number;
  readonly coordinator: Pick<TransactionCoordinatorClient, 'end' | 'init' | 'prepare'>;
  readonly records: TransactionRecords;
}

type State =
  | { readonly name: 'none' | 'starting' | 'open' | 'flushing' }
  /** The transaction is prepared, and waits for the application to commit or abort it. */
  | { readonly name: 'prepared' }
  /** An error prevents the commit, or the application aborts. */
  | { readonly name: 'failed' | 'aborting'; readonly error: TidemarkError | undefined }
  | { readonly name: 'ending'; readonly commit: boolean }
  /** The coordinator has not confirmed the end in time. */
  | { readonly name: 'undecided'; readonly commit: boolean }
  /** The producer cannot be used any more. */
  | { readonly name: 'fenced'; readonly error: TidemarkError };

/**
 * Errors of EndTxn for a prepared transaction that has ended with the other outcome, or so long ago that its
 * ID has expired.
 */
const HAS_ENDED: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
]);

export class TransactionManager implements ProducerIdSource {
  readonly isTransactional = true;
  readonly #options: TransactionManagerOptions;
  #state: State = { name: 'none' };
  #id: ProducerId | undefined;
  /** False if the producer ID must be requested from the coordinator again before the next transaction. */
  #isIdValid = false;
  /**
   * True if the coordinator may know the transaction, because records may have been sent or a prepare was
   * requested.
   */
  #hasRecords = false;
  /**
   * True once the transaction is prepared. Another producer or an operator may then end it on the
   * application's behalf.
   */
  #isPrepared = false;
  /** The number of requests that may have added offsets to the transaction. */
  #offsetRequests = 0;
  /** Notify consumers that the offsets they have sent were not committed. */
  #onOffsetsAborted: (() => void)[] = [];
  /** Settles with the offsets that are being sent. */
  #offsets: Promise<unknown> = Promise.resolve();
  /** Settles with the call that is starting or ending a transaction. */
  #call: Promise<unknown> = Promise.resolve();

  constructor(options: TransactionManagerOptions) {
    this.#options = options;
  }

  get lastError(): TidemarkError | undefined {
    return 'error' in this.#state ? this.#state.error : undefined;
  }

  get hasFailed(): boolean {
    return this.#state.name !== 'open' && this.#state.name !== 'flushing';
  }

  /** The producer ID while its transaction can still be committed. */
  get committableId(): ProducerId | undefined {
    const state = this.#state;
    return !this.hasFailed || (state.name === 'ending' && state.commit) ? this.#id : undefined;
  }

  /**
   * The producer ID if no transaction is open and the outcome of the last transaction is known; otherwise
   * undefined.
   */
  get idleId(): ProducerId | undefined {
    return this.#state.name === 'none' ? this.#id : undefined;
  }

  get canAbort(): boolean {
    return this.#state.name === 'open' || this.#state.name === 'failed';
  }

  current(): ProducerId | undefined {
    if (this.hasFailed) return undefined;
    this.#hasRecords = true;
    return this.#id;
  }

  /** Only the coordinator replaces the ID. */
  replace(): void {
    invariant(false, 'partitions do not raise the epoch of a transaction');
  }

  /** Waits for the end of a transaction, or aborts the open one. Never rejects. */
  async finish(): Promise<void> {
    await this.#call;
    if (this.canAbort) await this.abort().catch(() => undefined);
  }

  close(): void {
    this.#state = { name: 'fenced', error: new TidemarkError('INVALID_TXN_STATE', 'the producer is closed') };
  }

  /** Returns why no record can be sent now. */
  rejection(): TidemarkError | undefined {
    const state = this.#state;
    if (state.name === 'open') return undefined;
    if (state.name === 'fenced') return state.error;
    if (state.name === 'failed' || state.name === 'aborting') return transactionAbortedError(state.error);
    const isEnding = state.name === 'flushing' || state.name === 'ending' || state.name === 'prepared';
    const text = isEnding
      ? 'the transaction is being committed or aborted; send further records in the next one'
      : 'the producer has a transactional.id, but no transaction is open. Send records inside transaction(), or call beginTransaction() first';
    return new TidemarkError('INVALID_TXN_STATE', text);
  }

  /**
   * Gets the producer ID. Fences earlier producers with the same transactional ID and aborts their open
   * transaction.
   */
  init(): Promise<void> {
    return this.#track(this.#init('initTransactions'));
  }

  begin(): Promise<void> {
    return this.#track(this.#begin());
  }

  /** Rejects if a record has failed. The transaction must then be aborted. */
  commit(): Promise<void> {
    return this.#track(this.#commit());
  }

  abort(): Promise<void> {
    return this.#track(this.#abort());
  }

  /** Returns the identity of the prepared transaction. If it rejects, the transaction must be aborted. */
  prepare(): Promise<PreparedIdentity> {
    return this.#track(this.#prepare());
  }

  /**
   * Rejects with INVALID_TXN_STATE if this is not the current transaction, or if it has already ended with
   * the other outcome.
   */
  endPrepared(prepared: PreparedIdentity, commit: boolean): Promise<void> {
    return this.#track(this.#endPrepared(prepared, commit));
  }

  async #init(call: string): Promise<void> {
    if (this.#state.name === 'undecided') await this.#decide(this.#state.commit);
    this.#require('none', call);
    if (this.#isIdValid) return;
    this.#state = { name: 'starting' };
    try {
      this.#adopt(await this.#options.coordinator.init(this.#id));
    } catch (error) {
      this.#state = { name: 'none' };
      throw error instanceof TidemarkError && isFenced(error) ? this.#fenced(error, 'none') : error;
    }
  }

  async #begin(): Promise<void> {
    await this.#init('beginTransaction');
    this.#require('none', 'beginTransaction');
    this.#state = { name: 'open' };
  }

  /**
   * Repeats the unconfirmed commit or abort of the last transaction, so that a new transaction can begin. The
   * result is not reported, because the application has already received `TransactionOutcomeUnknown`.
   */
  async #decide(commit: boolean): Promise<void> {
    try {
      await this.#end(commit);
    } catch (error) {
      // The coordinator has forgotten the transaction.
      if (error instanceof TransactionOutcomeUnknown && this.#state.name === 'none') return;
      if (this.#state.name !== 'failed') throw error;
      await this.#abort();
    }
  }

  /** A record was lost, so the transaction can no longer be committed. */
  fail(error: TidemarkError): void {
    if (this.hasFailed) return;
    this.#state = { name: 'failed', error };
    // Fail the remaining records in a microtask, because the caller may be in the middle of changing the
    // partition queues.
    queueMicrotask(() => {
      if (this.#state.name === 'failed') this.#options.records.fail(transactionAbortedError(error));
    });
  }

  /**
   * Sends offsets as part of the transaction. If that fails, it can only be aborted. `send` returns undefined
   * if there were none, otherwise a function that is called if the transaction is not committed.
   */
  addOffsets(send: (producer: TransactionalProducer) => Promise<(() => void) | undefined>): Promise<void> {
    const error = this.rejection();
    if (error !== undefined) return Promise.reject(error);
    this.#offsetRequests++;
    const sending = send({ ...this.#id!, transactionalId: this.#options.transactionalId }).then(
      (onAborted) => {
        if (onAborted === undefined) this.#offsetRequests--;
        else this.#onOffsetsAborted.push(onAborted);
      },
    );
    const done = sending.catch((error: unknown) => {
      if (error instanceof TidemarkError) this.fail(error);
    });
    this.#offsets = both(this.#offsets, done);
    return sending;
  }

  async #commit(): Promise<void> {
    if (this.#state.name === 'undecided' && this.#state.commit) return this.#end(true);
    await this.#finishRecords('commitTransaction');
    await this.#end(true);
  }

  async #prepare(): Promise<PreparedIdentity> {
    await this.#finishRecords('prepareTransaction');
    // The coordinator may prepare the transaction even if no response arrives.
    this.#hasRecords = true;
    let preparedTimestampMs: number;
    try {
      preparedTimestampMs = await this.#options.coordinator.prepare(this.#id!);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      throw isFenced(error) ? this.#fenced(error, 'aborted') : this.#onRejected(error);
    }
    this.#isPrepared = true;
    this.#state = { name: 'prepared' };
    return { ...this.#id!, preparedTimestampMs };
  }

  async #endPrepared(prepared: PreparedIdentity, commit: boolean): Promise<void> {
    const state = this.#state;
    if (prepared.producerId !== this.#id?.producerId || prepared.producerEpoch !== this.#id.producerEpoch) {
      throw new TidemarkError('INVALID_TXN_STATE', 'this prepared transaction has already ended');
    }
    if (state.name !== 'undecided' || state.commit !== commit) {
      this.#require('prepared', commit ? 'commit' : 'abort');
    }
    try {
      await this.#end(commit);
    } catch (error) {
      if (this.#isPrepared || !(error instanceof TidemarkError) || isFenced(error)) throw error;
      throw new PreparedTransactionEnded(
        preparedTransactionToken(this.#options.transactionalId, prepared),
        commit,
        error,
      );
    }
  }

  /** Waits until all records and offsets of the transaction are stored. Rejects if one of them has failed. */
  async #finishRecords(call: string): Promise<void> {
    if (this.#state.name === 'failed') throw this.#state.error!;
    this.#require('open', call);
    this.#state = { name: 'flushing' };
    await this.#drain();
    const { lastError } = this;
    if (lastError !== undefined) throw lastError;
  }

  async #abort(): Promise<void> {
    const state = this.#state;
    if (state.name === 'undecided' && !state.commit) return this.#end(false);
    if (state.name !== 'failed') this.#require('open', 'abortTransaction');
    const { lastError } = this;
    this.#state = { name: 'aborting', error: lastError };
    this.#options.records.fail(transactionAbortedError(lastError));
    // Wait for the requests in flight, so that they cannot overlap with the requests of the next transaction.
    await this.#drain();
    await this.#end(false);
  }

  async #drain(): Promise<void> {
    await this.#options.records.flush();
    await this.#offsets;
  }

  #track<T>(call: Promise<T>): Promise<T> {
    this.#call = both(
      this.#call,
      call.catch(() => undefined),
    );
    return call;
  }

  async #end(commit: boolean): Promise<void> {
    const { coordinator, maxBlockMs } = this.#options;
    // An empty transaction ends locally. The coordinator has never heard of it and would reject the commit.
    if (!this.#hasRecords && this.#offsetRequests === 0) {
      this.#state = { name: 'none' };
      return;
    }
    const wasUndecided = this.#state.name === 'undecided';
    this.#state = { name: 'ending', commit };
    let ended;
    try {
      ended = await coordinator.end(this.#id!, commit);
    } catch (error) {
      this.#state = { name: 'undecided', commit };
      throw error instanceof TidemarkError ? outcomeUnconfirmedError(commit, maxBlockMs, error) : error;
    }
    const { error, next, isRepeated } = ended;
    const mayBeCommitted = this.#isPrepared || (commit && (isRepeated || wasUndecided));
    const onAborted = this.#onOffsetsAborted;
    this.#onOffsetsAborted = [];
    if (!commit || error !== undefined) for (const notify of onAborted) notify();
    if (error === undefined) this.#adopt(next);
    else if (isFenced(error)) throw this.#fenced(error, mayBeCommitted ? 'unknown' : 'aborted');
    else if (this.#isPrepared) this.#endedByOther(error);
    // With INVALID_TXN_STATE, the coordinator says that the transaction was aborted.
    else if (mayBeCommitted && error.error !== 'INVALID_TXN_STATE') throw this.#unknown(error);
    else if (commit) throw this.#onRejected(error);
    else this.#abortedBefore(error);
  }

  #onRejected(error: TidemarkError): TidemarkError {
    const { transactionTimeoutMs } = this.#options;
    const failed = isAbortedByCoordinator(error)
      ? transactionTimedOutError(transactionTimeoutMs, error)
      : error;
    this.#state = { name: 'failed', error: failed };
    return failed;
  }

  /**
   * Handles a commit that was rejected although an earlier attempt may have succeeded. Returns a
   * `TransactionOutcomeUnknown`.
   */
  #unknown(error: TidemarkError): TidemarkError {
    if (error.error === 'INVALID_PRODUCER_ID_MAPPING') {
      this.#forgetTransaction();
      return outcomeForgottenError(error);
    }
    this.#state = { name: 'undecided', commit: true };
    return outcomeUnconfirmedError(true, this.#options.maxBlockMs, error);
  }

  /**
   * Handles a rejected commit or abort of a prepared transaction, and throws the error. If the error shows
   * that the transaction has already ended, the producer requests its ID again for the next transaction.
   * Otherwise the transaction stays prepared.
   */
  #endedByOther(error: TidemarkError): void {
    if (HAS_ENDED.has(error.error)) this.#forgetTransaction();
    else this.#state = { name: 'prepared' };
    throw error;
  }

  /**
   * The coordinator has no such transaction, e.g. because the transactional ID has expired. The next one
   * needs a new producer ID.
   */
  #abortedBefore(error: TidemarkError): void {
    this.#forgetTransaction();
    if (error.error !== 'INVALID_PRODUCER_ID_MAPPING') throw error;
  }

  #adopt(next: ProducerId): void {
    this.#id = next;
    this.#isIdValid = true;
    this.#forgetWork();
    this.#options.records.beginEpoch();
    this.#state = { name: 'none' };
  }

  /** The coordinator must confirm the producer ID before the next transaction. */
  #forgetTransaction(): void {
    this.#isIdValid = false;
    this.#forgetWork();
    this.#state = { name: 'none' };
  }

  #forgetWork(): void {
    this.#hasRecords = false;
    this.#isPrepared = false;
    this.#offsetRequests = 0;
  }

  #fenced(cause: TidemarkError, outcome: FencedOutcome): TidemarkError {
    const error = new ProducerFenced(this.#options.transactionalId, cause, outcome);
    this.#state = { name: 'fenced', error };
    return error;
  }

  #require(expected: 'none' | 'open' | 'prepared', call: string): void {
    const { name } = this.#state;
    if (name === expected) return;
    if (this.#state.name === 'fenced') throw this.#state.error;
    throw new TidemarkError(
      'INVALID_TXN_STATE',
      `${call}() cannot be called now: ${stateDescriptions[name]}`,
    );
  }
}

/**
 * Waits for two promises. Unlike `Promise.all`, it discards their results, so a long chain of calls retains
 * no memory.
 */
async function both(one: Promise<unknown>, other: Promise<unknown>): Promise<void> {
  await one;
  await other;
}

const stateDescriptions: Readonly<Record<State['name'], string>> = {
  none: 'no transaction is open; call beginTransaction() first',
  starting: 'another call is starting a transaction; await it',
  open: 'a transaction is open; commit or abort it first. For transactions in parallel, use several producers',
  flushing: 'the transaction is being committed; await commitTransaction()',
  prepared:
    'the transaction is prepared; call commit() or abort() of the object that prepareTransaction() returned',
  failed: 'the transaction has failed; call abortTransaction() first',
  aborting: 'the transaction is being aborted; await abortTransaction()',
  ending: 'the transaction is being committed or aborted; await that call',
  undecided: 'the outcome of the last transaction is unknown; repeat the call that ended it',
  fenced: 'the producer is fenced',
};
