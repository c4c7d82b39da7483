// The transactional IDs of one partition of `__transaction_state` while this broker leads it, and the entry
// point of this package.
//
// Contract: that of `Shard`, and `TransactionEvents`. When the caller has written the markers of a
// transaction, it sends `onMarkersWritten`. Reads return committed state.

import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import {
  DeadlineQueue,
  failure,
  invariant,
  NO_OUTPUT,
  TimelineMap,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardTime,
} from '@tidemark/core';
import {
  CONCURRENT_TRANSACTIONS_DECISION,
  NEEDS_PRODUCER_ID,
  type TransactionDecision,
  type RuleContext,
} from './decision.ts';
import { addPartitions, verifyPartitions } from './handlers/add-partitions.ts';
import { endTransaction, onMarkersWritten } from './handlers/end-transaction.ts';
import { checkHeartbeat } from './handlers/heartbeat.ts';
import { initProducerId } from './handlers/init-producer-id.ts';
import { prepareTransaction } from './handlers/prepare-transaction.ts';
import { prepareCoordinatorAbort } from './outcome.ts';
import { decodeTransactionRecord, encodeTransactionRecord, type TransactionRecord } from './record-codec.ts';
import { TransactionCheckBacks } from './transaction-check-backs.ts';
import type { HeartbeatRequest, TransactionReply, TransactionRequest } from './transaction-request.ts';
import {
  isDecided,
  isIdle,
  isOpen,
  type Transaction,
  type TransactionalId,
  transactionBytes,
} from './transaction.ts';
import { assertTransition } from './transition.ts';

export interface TransactionShardTypes {
  readonly request: TransactionRequest;
  readonly record: TransactionRecord;
  readonly reply: TransactionReply;
}

export type TransactionOutput = ShardOutput<TransactionShardTypes>;

export interface TransactionSettings {
  /** `transaction.max.timeout.ms` */
  readonly maxTimeoutMs: number;
  /** `transaction.two.phase.commit.enable` */
  readonly canPrepare: boolean;
  /** `transaction.prepared.max.age.ms` */
  readonly preparedMaxAgeMs: number;
  /** `transactional.id.expiration.ms` */
  readonly expirationMs: number;
  /** Maximum number of transactional IDs to remove in one write. */
  readonly maxRecordsPerWrite: number;
}

export interface ListedTransaction {
  readonly transactionalId: TransactionalId;
  readonly transaction: Transaction;
}

export type TransactionFilter = (transactionalId: string, transaction: Transaction) => boolean;

export interface TransactionEvents {
  /**
   * The outcome of a transaction is decided and committed. Its markers must be written, outside this call.
   */
  readonly onDecided: (decided: ListedTransaction) => void;
  /**
   * A prepared transaction is being aborted because of its age. Called again if that could not be written.
   */
  readonly onAbandoned: (prepared: ListedTransaction) => void;
}

/**
 * A new coordinator waits at least this long for the outcome of a prepared transaction, or for the maximum
 * age if that is shorter. The wall clock of the previous one may have been behind, or the cluster may have
 * been down, and then the outcome could not arrive. In ms.
 */
const MIN_PREPARED_MS = 60 * 60_000;

/**
 * An idle transactional ID with a session expires after this time at the latest. Such an ID is only needed to
 * repeat a commit whose response was lost, and its producer can get another ID.
 */
const SESSION_ID_EXPIRATION_MS = 60 * 60_000;

/** The only key in the timeline of a transactional ID. */
const STATE = '';

type Serving = 'loading' | 'active' | 'resigned';

export class TransactionShard implements Shard<TransactionShardTypes> {
  readonly encode = encodeTransactionRecord;
  readonly decode = decodeTransactionRecord;
  readonly #settings: TransactionSettings;
  readonly #events: TransactionEvents;
  readonly #transactions = new TimelineMap<Transaction>(transactionBytes);
  /** The deadlines of open transactions. The queue may also contain transactions that have ended. */
  readonly #deadlines = new DeadlineQueue();
  /**
   * The times at which the producers' next heartbeats are overdue. The queue may also contain transactions
   * that have ended.
   */
  readonly #sessions = new DeadlineQueue();
  readonly #checkBacks = new TransactionCheckBacks();
  /** Uncommitted decisions, in offset order. */
  #decided: { readonly transactionalId: TransactionalId; readonly offset: number }[] = [];
  #serving: Serving = 'loading';

  constructor(settings: TransactionSettings, events: TransactionEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  get sizeBytes(): number {
    return this.#transactions.sizeBytes;
  }

  /** Whether the ID exists in the latest state. */
  has(transactionalId: TransactionalId): boolean {
    return this.#latest(transactionalId) !== undefined;
  }

  nameOf({ transactionalId }: TransactionRecord): string {
    return `transactional ID ${transactionalId}`;
  }

  replay({ transactionalId, value }: TransactionRecord, offset: number): void {
    this.#transactions.set(offset, transactionalId, STATE, value);
    const isNew = this.#serving === 'active' && value !== undefined && isDecided(value);
    if (!isNew) return;
    const last = this.#decided.at(-1)?.offset ?? -1;
    invariant(offset > last, 'decisions are replayed in the order of their offsets', { offset, last });
    this.#decided.push({ transactionalId, offset });
  }

  committed(highWatermark: number): TransactionOutput {
    this.#transactions.commit(highWatermark);
    let count = 0;
    for (const { transactionalId, offset } of this.#decided) {
      if (offset >= highWatermark) break;
      count++;
      const transaction = this.#committed(transactionalId);
      if (transaction !== undefined && isDecided(transaction)) {
        this.#events.onDecided({ transactionalId, transaction });
      }
    }
    if (count > 0) this.#decided = this.#decided.slice(count);
    return this.#output();
  }

  revertTo(endOffset: number): void {
    this.#transactions.revertTo(endOffset);
    this.#decided = this.#decided.filter(({ offset }) => offset < endOffset);
  }

  /** A transaction whose end was not written is open again. */
  writeFailed(records: readonly TransactionRecord[], _failed: Failure, time: ShardTime): TransactionOutput {
    for (const { transactionalId } of records) {
      this.#expectEnd(transactionalId, this.#latest(transactionalId), time);
    }
    return this.#output();
  }

  /** Continues the transactions that the previous coordinator left open or unfinished. */
  activate(time: ShardTime): TransactionOutput {
    invariant(this.#serving === 'loading', 'a shard is activated twice');
    this.#serving = 'active';
    for (const listed of this.list()) {
      if (isDecided(listed.transaction)) this.#events.onDecided(listed);
      else this.#expectEnd(listed.transactionalId, listed.transaction, time, MIN_PREPARED_MS);
    }
    return this.#output();
  }

  handle(request: TransactionRequest, time: ShardTime): TransactionOutput {
    const { transactionalId } = request;
    const error = this.#rejectionReason(transactionalId);
    if (error !== undefined) return this.#onResponse(request, error);
    const current = this.#latest(transactionalId);
    if (current !== undefined && isOpen(current) && this.#deadlines.isDue(transactionalId, time.nowMs)) {
      // The transaction has timed out, but `tick` has not aborted it yet, because many transactions may be
      // overdue. Abort it now, so that it cannot be committed any more.
      return this.#onResponse(
        request,
        CONCURRENT_TRANSACTIONS_DECISION.response,
        this.#abortOverdue(transactionalId, current, time),
      );
    }
    if (request.type === 'heartbeat') return this.#heartbeat(current, request, time);
    const { next, response } = decide(current, request, { time, ...this.#settings });
    if (next !== undefined) {
      assertTransition(current, next);
      // Set the deadline only when the state changes, so that a change of the wall clock does not move an
      // existing deadline.
      if (next.state !== current?.state) this.#expectEnd(transactionalId, next, time);
      return this.#onResponse(request, response, next);
    }
    const isCertain = current === this.#committed(transactionalId);
    if (isCertain || response === NEEDS_PRODUCER_ID) return this.#onResponse(request, response);
    // The response is based on a state that is not committed yet and may be reverted. Repeat its record, so
    // that a success waits for it.
    if (response.ok && current !== undefined) return this.#onResponse(request, response, current);
    return this.#onResponse(
      request,
      failure('CONCURRENT_TRANSACTIONS', 'an earlier change is not committed yet'),
    );
  }

  /**
   * Aborts the next transaction that has exceeded its timeout, its session or, if it is prepared, its maximum
   * age.
   */
  tick(time: ShardTime): TransactionOutput {
    if (this.#serving !== 'active') return NO_OUTPUT;
    const takeDue = () => this.#deadlines.takeDue(time.nowMs) ?? this.#sessions.takeDue(time.nowMs);
    for (let id = takeDue(); id !== undefined; id = takeDue()) {
      const transactionalId = id as TransactionalId;
      const current = this.#latest(transactionalId);
      if (current === undefined || !isOpen(current)) continue;
      // One at a time, because the records of many large transactions would not fit into one batch.
      const value = this.#abortOverdue(transactionalId, current, time);
      return { ...this.#output(), records: [{ transactionalId, value }] };
    }
    return this.#output();
  }

  resign(): TransactionOutput {
    this.#serving = 'resigned';
    this.#decided = [];
    return NO_OUTPUT;
  }

  /**
   * Removes transactional IDs that were not used for `transactional.id.expiration.ms`, except those with an
   * unfinished transaction. Call it again while it returns records. `isDeleted` selects further IDs,
   * regardless of their last use.
   */
  expire(
    { timestampMs }: ShardTime,
    maxRecords = this.#settings.maxRecordsPerWrite,
    isDeleted?: TransactionFilter,
  ): TransactionOutput {
    const records: TransactionRecord[] = [];
    if (this.#serving !== 'active') return NO_OUTPUT;
    for (const owner of this.#transactions.latestOwners()) {
      if (records.length >= maxRecords) break;
      const transactionalId = owner as TransactionalId;
      const current = this.#latest(transactionalId)!;
      const maxAgeMs = Math.min(
        this.#settings.expirationMs,
        current.sessionTimeoutMs === undefined ? Infinity : SESSION_ID_EXPIRATION_MS,
      );
      const isUnused =
        isDeleted?.(owner, current) === true || timestampMs - current.updateTimestampMs >= maxAgeMs;
      if (isUnused && isIdle(current)) records.push({ transactionalId, value: undefined });
    }
    return { ...this.#output(), records };
  }

  /**
   * Returns prepared transactions whose producer has not ended them in time, to ask another producer about
   * their outcome. Each one is returned again after a backoff, until it has ended. `nowMs` is monotonic.
   */
  pollCheckBacks(
    nowMs: number,
    maxCount: number,
    matches: (transactionalId: TransactionalId) => boolean,
  ): readonly ListedTransaction[] {
    if (this.#serving !== 'active') return [];
    return this.#checkBacks
      .take(nowMs, maxCount, matches, (transactionalId) => this.#latest(transactionalId))
      .flatMap((transactionalId) => {
        const transaction = this.#committed(transactionalId);
        return transaction?.state === 'Prepared' ? [{ transactionalId, transaction }] : [];
      });
  }

  describe(
    transactionalId: TransactionalId,
  ): { readonly ok: true; readonly transaction: Transaction } | Failure {
    const transaction = this.#committed(transactionalId);
    if (transaction !== undefined) return { ok: true, transaction };
    const message = `there is no transactional ID ${transactionalId.slice(0, 64)}`;
    return failure('TRANSACTIONAL_ID_NOT_FOUND', message);
  }

  *list(): IterableIterator<ListedTransaction> {
    for (const owner of this.#transactions.latestOwners()) {
      const transactionalId = owner as TransactionalId;
      const transaction = this.#committed(transactionalId);
      if (transaction !== undefined) yield { transactionalId, transaction };
    }
  }

  #latest(transactionalId: TransactionalId): Transaction | undefined {
    return this.#transactions.latest(transactionalId).get(STATE);
  }

  #committed(transactionalId: TransactionalId): Transaction | undefined {
    return this.#transactions.committed(transactionalId).get(STATE);
  }

  /**
   * Sets the deadline of an open transaction in monotonic time, and the time of the first check-back if it is
   * prepared. The wall clock only determines the age of a transaction that began at another coordinator,
   * whose clock may differ, or whose end was not written.
   */
  #expectEnd(
    transactionalId: TransactionalId,
    transaction: Transaction | undefined,
    time: ShardTime,
    minPreparedMs = 0,
  ): void {
    if (transaction === undefined || !isOpen(transaction)) return;
    const { state, startTimestampMs, updateTimestampMs, timeoutMs } = transaction;
    const isPrepared = state === 'Prepared';
    const ageMs = Math.max(0, time.timestampMs - (isPrepared ? updateTimestampMs : startTimestampMs));
    const leftMs = (limitMs: number): number => Math.max(0, limitMs - ageMs);
    const { preparedMaxAgeMs } = this.#settings;
    const waitMs = isPrepared
      ? Math.max(leftMs(preparedMaxAgeMs), Math.min(preparedMaxAgeMs, minPreparedMs))
      : leftMs(timeoutMs);
    this.#deadlines.set(transactionalId, time.nowMs + waitMs);
    this.#renewSession(transactionalId, transaction, time);
    if (isPrepared) this.#checkBacks.expect(transactionalId, time.nowMs + leftMs(timeoutMs));
  }

  #heartbeat(
    current: Transaction | undefined,
    request: HeartbeatRequest,
    time: ShardTime,
  ): TransactionOutput {
    const { transactionalId, isLeaving } = request;
    const error = checkHeartbeat(current, request);
    if (error !== undefined) return this.#onResponse(request, error);
    this.#renewSession(transactionalId, current!, time);
    const output = this.#onResponse(request, { ok: true });
    return isLeaving ? { ...output, records: [{ transactionalId, value: undefined }] } : output;
  }

  /** Heartbeats are not stored, so a new coordinator waits for a whole session. */
  #renewSession(
    transactionalId: TransactionalId,
    { state, sessionTimeoutMs = Infinity }: Transaction,
    { nowMs }: ShardTime,
  ): void {
    this.#sessions.set(transactionalId, state === 'Ongoing' ? nowMs + sessionTimeoutMs : Infinity);
  }

  /** Returns the aborted transaction. */
  #abortOverdue(transactionalId: TransactionalId, current: Transaction, time: ShardTime): Transaction {
    this.#deadlines.set(transactionalId, Infinity);
    if (current.state === 'Prepared') this.#events.onAbandoned({ transactionalId, transaction: current });
    const aborted = prepareCoordinatorAbort(current, true, time);
    assertTransition(current, aborted);
    return aborted;
  }

  #rejectionReason(transactionalId: TransactionalId): Failure | undefined {
    if (this.#serving === 'loading') return failure('COORDINATOR_LOAD_IN_PROGRESS');
    if (this.#serving === 'resigned') return failure('NOT_COORDINATOR');
    if (transactionalId === '') return failure('INVALID_REQUEST', 'the transactional ID is empty');
    if (!exceedsMaxStringBytes(transactionalId)) return undefined;
    return failure('INVALID_REQUEST', `the transactional ID is longer than ${MAX_STRING_BYTES} bytes`);
  }

  #onResponse(
    { type, requestId, transactionalId }: TransactionRequest,
    response: TransactionDecision['response'],
    value?: Transaction,
  ): TransactionOutput {
    // The rules return the response type of the request that they handle.
    const reply = { type, requestId, response } as TransactionReply;
    const records = value === undefined ? [] : [{ transactionalId, value }];
    return { ...this.#output(), records, replies: [reply] };
  }

  #output(): TransactionOutput {
    return {
      records: [],
      replies: [],
      nextDeadlineMs: Math.min(this.#deadlines.nextDeadlineMs, this.#sessions.nextDeadlineMs),
    };
  }
}

function decide(
  current: Transaction | undefined,
  request: Exclude<TransactionRequest, HeartbeatRequest>,
  context: RuleContext,
): TransactionDecision {
  switch (request.type) {
    case 'initProducerId':
      return initProducerId(current, request, context);
    case 'addPartitions':
      return addPartitions(current, request, context);
    case 'verifyPartitions':
      return verifyPartitions(current, request);
    case 'prepareTransaction':
      return prepareTransaction(current, request, context);
    case 'endTransaction':
      return endTransaction(current, request, context);
    case 'markersWritten':
      return onMarkersWritten(current, request, context);
  }
}
