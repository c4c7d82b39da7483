// Commits buffered transactions. Its transactional IDs are random: the group's generation fences the offsets of a process that has lost its
// partitions (KIP-447), and the open transaction of a crashed process ends with its timeout.
//
// Transactions with the same topics are committed in order, and waiting transactions share a commit.
// Others run at the same time, each with a producer of its own. An open transaction stops the readers of all its
// partitions, so one that a full queue refuses is aborted and repeated instead of waiting.
import { retryOnThrow, Semaphore, sleep } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { JOB_ID_HEADER } from '@tidemark/record';
import { newMemberId } from '../group/member-identity.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import { PartitionsChanged } from '../producer/outdated-batches.ts';
import { Producer } from '../producer/producer.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { Bytes } from '../serializers.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import type { OffsetSource } from '../transaction/group-metadata.ts';
import {
  isAbortedByCoordinator,
  ProducerFenced,
  TransactionOutcomeUnknown,
} from '../transaction/transaction-errors.ts';
import type { Transaction } from '../transaction/transaction.ts';
import { CallLanes } from './call-lanes.ts';
import { CommitGroup } from './commit-group.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import { MAX_RECORD_BYTES } from './provisioner.ts';
import { DEFAULT_SEND_TIMEOUT_MS, SendDeadline } from './send-deadline.ts';
import {
  MAX_TRANSACTION_BYTES,
  writeBytes,
  type BufferedWrite,
  type StoreWrites,
} from './transaction-buffer.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

export interface ConsumedOffsets {
  readonly consumer: OffsetSource;
  readonly offsets: readonly OffsetToCommit[];
}

/** The job that a transaction completes. */
export interface CompletingJob {
  readonly isCancelled: boolean;
  acceptIn(producer: TransactionalProducer): Promise<void>;
}

/** A transaction that can share its commit with its neighbors in a lane. */
interface GroupMember {
  readonly writes: readonly BufferedWrite[];
  readonly bytes: number;
  readonly deadline: SendDeadline;
  /** Resolves with undefined if the group was certainly not committed. Each member then tries alone. */
  outcome?: Promise<StoredChecks | undefined>;
  /** The transaction before it has run out of time. */
  followsTimeout?: boolean;
}

/** A transaction with the state of its attempts. */
interface Commit {
  readonly writes: readonly BufferedWrite[];
  readonly consumed: ConsumedOffsets | CompletingJob | undefined;
  /** The `transaction.timeout.ms` of its next attempt. */
  timeoutMs: number;
  /** Aborted at the deadline, and when the client is closed. */
  readonly stop: AbortController;
  /** The topics that have refused a record. Further attempts write to them first, and to the others only if that succeeds. */
  readonly rejections: Map<string, TidemarkError>;
  /** Those of the last attempt. */
  readonly receipts: Map<BufferedWrite, Receipt>;
  /** The producer of the running attempt. */
  producer: Producer | undefined;
  /** The running attempt has stored all records, so it may be committed. */
  isEnding: boolean;
  /** This or an earlier attempt has got that far. */
  hasRequestedCommit: boolean;
}

const newCommit = (writes: Commit['writes'], consumed: Commit['consumed'], timeoutMs: number): Commit => ({
  writes,
  consumed,
  timeoutMs,
  stop: new AbortController(),
  rejections: new Map(),
  receipts: new Map(),
  producer: undefined,
  isEnding: false,
  hasRequestedCommit: false,
});

type StoredChecks = ReadonlyMap<NonNullable<BufferedWrite['onStored']>, Promise<Receipt>>;

/** After a crash during a commit, consumers of these partitions wait this long. Kafka Streams uses the same value. */
const TRANSACTION_TIMEOUT_MS = 10_000;
/** From this size on, the timeout is three times as long, and again from each three times that size. */
const LARGE_TRANSACTION = { bytes: 4 * 1024 * 1024, records: 2_000 };
/** Below the default of `transaction.max.timeout.ms`. */
const MAX_TRANSACTION_TIMEOUT_MS = 270_000;
const MAX_PRODUCERS = 16;
const MAX_WAITING_BYTES = 8 * MAX_TRANSACTION_BYTES;
/** Takes about 0.3 s, which outlasts a short overload of a broker. */
const MAX_THROTTLED_ATTEMPTS = 3;
/** After a timeout, a transaction is skipped if it has less than this time, and this share of the newest one's. */
const TOO_LATE = { ms: 5_000, share: 1 / 4 };
const REPEAT_BACKOFF = { firstMs: 20, maxMs: 500 };

/** There are few different results, because a producer has one timeout for all its transactions. */
function transactionTimeoutMs(records: number, bytes: number): number {
  const size = Math.max(bytes / LARGE_TRANSACTION.bytes, records / LARGE_TRANSACTION.records);
  let timeoutMs = TRANSACTION_TIMEOUT_MS;
  while (size * TRANSACTION_TIMEOUT_MS >= timeoutMs && timeoutMs < MAX_TRANSACTION_TIMEOUT_MS) timeoutMs *= 3;
  return timeoutMs;
}

const isJob = (consumed: Commit['consumed']): consumed is CompletingJob =>
  consumed !== undefined && 'acceptIn' in consumed;

const hasOffsets = (consumed: Commit['consumed']): consumed is ConsumedOffsets =>
  consumed !== undefined && 'offsets' in consumed;

const isInFlow = ({ flow }: BufferedWrite): boolean => flow !== undefined;

const setUpAll = (writes: readonly BufferedWrite[]): Promise<unknown> =>
  Promise.all([...new Set(writes.map(({ setUp }) => setUp))].map((setUp) => setUp()));

const hasJobId = ({ record }: BufferedWrite): boolean =>
  record.headers.some(({ key }) => key === JOB_ID_HEADER);

/** The transactional ID was not used for `transactional.id.expiration.ms`. Nothing was committed, and another producer can repeat the transaction. */
const hasExpired = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  error.error === 'INVALID_PRODUCER_ID_MAPPING' &&
  !(error instanceof TransactionOutcomeUnknown);

const withCause = (error: unknown): readonly unknown[] => [error, (error as Error | undefined)?.cause];

/** The error is the cause of a REQUEST_TIMED_OUT if an earlier attempt of the record had no response. */
const rejectionIn = (error: unknown): TidemarkError | undefined =>
  withCause(error).find(
    (each): each is TidemarkError =>
      each instanceof TidemarkError && each.error === 'THROTTLING_QUOTA_EXCEEDED',
  );

/** The transactional IDs are random, so only its timeout lets a coordinator abort a transaction. */
const hasTimedOut = (error: unknown): boolean =>
  withCause(error).some((each) => each instanceof TidemarkError && isAbortedByCoordinator(each));

const isInterruption = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  (isAbortedByCoordinator(error) || (error.retriable && error.error !== 'THROTTLING_QUOTA_EXCEEDED'));

export class TransactionWriter {
  readonly #options: ClientOptions;
  readonly #idPrefix: string;
  readonly #stalled: WriteStallDetector;
  readonly #timeoutMs: number;
  readonly #lanes = new CallLanes<GroupMember>(MAX_WAITING_BYTES);
  readonly #attempts = new Semaphore(MAX_PRODUCERS);
  readonly #producers = new Set<Producer>();
  /** By their transaction timeout. */
  readonly #idle = new Map<number, Producer[]>();
  readonly #running = new Set<AbortController>();
  #completionCount = 0;
  #isClosed = false;

  constructor(
    options: ClientOptions,
    idPrefix: string,
    stalled: WriteStallDetector,
    timeoutMs = DEFAULT_SEND_TIMEOUT_MS,
  ) {
    this.#options = options;
    this.#idPrefix = idPrefix;
    this.#stalled = stalled;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Rejects like `Producer.transaction`, at the latest after the timeout. Unless the error is `TransactionOutcomeUnknown`, the transaction is not
   * committed later. The next commit works after any error.
   */
  async commit(
    writes: readonly BufferedWrite[],
    consumed?: Commit['consumed'],
    deadline = new SendDeadline(clockOf(this.#options), this.#timeoutMs),
  ): Promise<void> {
    const lane = [...new Set(writes.map(({ record }) => record.topic))].sort().join(', ');
    const bytes = writes.reduce((sum, write) => sum + writeBytes(write), 0);
    // A worker of a topic limits its rounds itself, and the worker that follows it after a crash waits for this timeout.
    const isRound = hasOffsets(consumed) && !writes.some(isInFlow);
    const neededMs = isRound ? 0 : transactionTimeoutMs(writes.length, bytes);
    const timeoutMs = this.#withinLimits(neededMs);
    // Jobs that run at the same time have no order, and neither have flows.
    const isUnordered = isJob(consumed) || (consumed === undefined && writes.every(isInFlow));
    const turns = isUnordered ? `${lane} (job ${++this.#completionCount})` : lane;
    const canShare =
      consumed === undefined && !isUnordered && deadline.signal === undefined && !writes.some(isInFlow);
    const member: GroupMember | undefined = canShare ? { writes, bytes, deadline } : undefined;
    const commitInTurn = async (): Promise<StoredChecks> => {
      const shared = member && (await (member.outcome ?? this.#startGroup(lane, member)));
      if (shared !== undefined) return shared;
      const isTooLate = member !== undefined && this.#isTooLate(lane, member);
      try {
        if (isTooLate) throw deadline.notSentError(lane);
        await deadline.waitForSetUp(lane, setUpAll(writes));
        return await this.#commitUntil(deadline, newCommit(writes, consumed, timeoutMs), canRepeat);
      } finally {
        const next = this.#lanes.waiting(turns).first;
        if (next !== undefined) next.followsTimeout = isTooLate || deadline.leftMs === 0;
      }
    };
    // A transaction's turn comes by its deadline, because those before it have earlier ones.
    const checks = await this.#lanes.run(turns, bytes, commitInTurn, member);
    const ownChecks = new Set(writes.map(({ onStored }) => onStored));
    for (const [onStored, receipt] of checks) {
      if (!ownChecks.has(onStored)) continue;
      const checking = onStored((await receipt).topicId);
      if (checking !== undefined) await deadline.isMetBy(checking);
    }
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    for (const stop of this.#running) stop.abort(closedError());
    await Promise.all([...this.#producers].map((producer) => producer.close({ timeoutMs })));
  }

  #withinLimits(transactionTimeoutMs: number): number {
    return Math.max(
      TRANSACTION_TIMEOUT_MS,
      Math.min(transactionTimeoutMs, MAX_TRANSACTION_TIMEOUT_MS, this.#timeoutMs),
    );
  }

  /**
   * An outage leaves a backlog whose oldest transaction times out. The next one then has only moments left, and uses
   * them up in vain. While new ones keep arriving, this would never end, so the oldest ones have to be skipped.
   */
  #isTooLate(lane: string, { deadline, followsTimeout = false }: GroupMember): boolean {
    if (!followsTimeout) return false;
    const newestMs = this.#lanes.waiting(lane).last?.deadline.leftMs ?? 0;
    return deadline.leftMs < Math.min(TOO_LATE.ms, TOO_LATE.share * newestMs);
  }

  /** Commits `first` together with the transactions behind it. Resolves with undefined if it has to try alone. */
  async #startGroup(lane: string, first: GroupMember): Promise<StoredChecks | undefined> {
    if (first.deadline.leftMs === 0 || this.#isTooLate(lane, first)) return undefined;
    first.followsTimeout = false;
    // The callers of the previous group have just been answered, and may begin their next transactions in this turn.
    await sleep(clockOf(this.#options), 0);
    const group = new CommitGroup();
    // The group ends at the deadline of `first`. One with much more time would risk an unknown outcome needlessly.
    const latestMs = first.deadline.atMs + first.deadline.leftMs;
    const joins = ({ writes, bytes, deadline }: GroupMember): boolean =>
      deadline.atMs >= first.deadline.atMs && deadline.atMs <= latestMs && group.add(writes, bytes);
    const others = joins(first) ? this.#lanes.claim(lane, joins) : [];
    if (others.length === 0) return undefined;
    const outcome = this.#commitGroup(lane, group, first.deadline);
    for (const other of others) other.outcome = outcome;
    return outcome;
  }

  /** Makes only one attempt, because a record that is refused must fail or delay no transaction before its own. */
  async #commitGroup(
    lane: string,
    { writes }: CommitGroup,
    deadline: SendDeadline,
  ): Promise<StoredChecks | undefined> {
    const commit = newCommit(writes, undefined, TRANSACTION_TIMEOUT_MS);
    try {
      await deadline.waitForSetUp(lane, setUpAll(writes));
      return await this.#commitUntil(deadline, commit, () => false);
    } catch (error) {
      const mayBeCommitted = error instanceof TransactionOutcomeUnknown || error instanceof ProducerFenced;
      if (commit.hasRequestedCommit && (mayBeCommitted || !(hasTimedOut(error) || canRepeat(commit, error))))
        throw error;
      return undefined;
    }
  }

  async #commitUntil(
    deadline: SendDeadline,
    commit: Commit,
    repeats: typeof canRepeat,
  ): Promise<StoredChecks> {
    const { stop } = commit;
    const { random = Math.random } = this.#options;
    const isRetriable = (error: unknown): boolean =>
      !(error instanceof TransactionOutcomeUnknown) && repeats(commit, error);
    const policy = { ...REPEAT_BACKOFF, random, isRetriable, signal: stop.signal };
    this.#running.add(stop);
    const committed = retryOnThrow(clockOf(this.#options), policy, () =>
      this.#attempts.run(() => this.#attempt(commit)),
    );
    const isInTime = await deadline.isMetBy(committed);
    this.#running.delete(stop);
    if (isInTime) {
      const checks = await committed;
      for (const [write, receipt] of commit.receipts) write.receipt = receipt;
      return checks;
    }
    const error = timeoutError(commit, deadline);
    stop.abort(error);
    // Closing it drops the records that are not sent, and aborts the transaction unless its commit has begun.
    if (commit.producer !== undefined) void this.#discard(commit.producer, CLEANUP_TIMEOUT_MS);
    throw error;
  }

  async #attempt(commit: Commit): Promise<StoredChecks> {
    if (this.#isClosed) throw closedError();
    commit.stop.signal.throwIfAborted();
    const idle = this.#idle.get(commit.timeoutMs) ?? [];
    this.#idle.set(commit.timeoutMs, idle);
    const producer = idle.pop() ?? this.#newProducer(commit.timeoutMs);
    this.#producers.add(producer);
    commit.producer = producer;
    const topics = new Set(commit.writes.map(({ record }) => record.topic));
    for (const topic of topics) this.#stalled.began(topic);
    let isUsable = true;
    try {
      return await producer.transaction((transaction) => storeAll(commit, producer, transaction));
    } catch (error) {
      isUsable = !(
        error instanceof ProducerFenced ||
        error instanceof TransactionOutcomeUnknown ||
        hasExpired(error)
      );
      if (!isUsable) await this.#discard(producer, 0);
      commit.isEnding = false;
      // A transaction that a quota or a slow network holds back would time out in every attempt.
      if (hasTimedOut(error)) commit.timeoutMs = this.#withinLimits(3 * commit.timeoutMs);
      throw error;
    } finally {
      commit.producer = undefined;
      if (isUsable && !commit.stop.signal.aborted) idle.push(producer);
      for (const topic of topics) this.#stalled.ended(topic);
    }
  }

  async #discard(producer: Producer, timeoutMs: number): Promise<void> {
    await producer.close({ timeoutMs });
    this.#producers.delete(producer);
  }

  #newProducer(timeoutMs: number): Producer {
    const config = {
      ...this.#options.config,
      'transactional.id': `${this.#idPrefix}${newMemberId(this.#options.random ?? Math.random)}`,
      'transaction.timeout.ms': timeoutMs,
      'max.request.size': MAX_RECORD_BYTES,
    };
    return new Producer({
      ...this.#options,
      config,
      checksPartitions: true,
      maxThrottledAttempts: MAX_THROTTLED_ATTEMPTS,
    });
  }
}

/** Resolves when the transaction has all records and offsets, and may be committed. */
async function storeAll(
  commit: Commit,
  producer: Producer,
  transaction: Transaction<Bytes, Bytes>,
): Promise<StoredChecks> {
  const { writes, consumed, rejections, stop } = commit;
  const checks = new Map<NonNullable<BufferedWrite['onStored']>, Promise<Receipt>>();
  const store: StoreWrites = (some, headersOf) => {
    const receipts = some.map((write, at) => {
      const { record, onStored } = write;
      const receipt = transaction.send(
        headersOf === undefined ? record : { ...record, headers: [...record.headers, ...headersOf(at)] },
      );
      if (onStored !== undefined) checks.set(onStored, receipt);
      const kept = receipt.then((stored) => (commit.receipts.set(write, stored), stored));
      return kept.catch((error: unknown) => {
        // The other records fail with an error that has this one as its cause.
        const rejection =
          (error as TidemarkError).error === 'TRANSACTION_ABORTABLE' ? undefined : rejectionIn(error);
        if (rejection !== undefined) rejections.set(record.topic, rejection);
        throw error;
      });
    });
    void producer.flush();
    return Promise.all(receipts);
  };
  const flows = [...new Set(writes.flatMap(({ flow }) => flow ?? []))];
  const plain = flows.length === 0 ? writes : writes.filter((write) => !isInFlow(write));
  const refused = new Set(rejections.keys());
  stop.signal.throwIfAborted();
  if (refused.size > 0) await store(plain.filter(({ record }) => refused.has(record.topic)));
  await Promise.all([
    store(plain.filter(({ record }) => !refused.has(record.topic))),
    ...flows.map((flow) => flow.storeJobs(store)),
    hasOffsets(consumed) ? transaction.sendOffsets(consumed.consumer, consumed.offsets) : undefined,
  ]);
  if (flows.length > 0) await Promise.all(flows.map((flow) => producer.writeInTransaction(flow.addParents)));
  // Last, so that a transaction that waits for a full queue does not hold its job.
  if (isJob(consumed)) await producer.writeInTransaction((own) => consumed.acceptIn(own));
  stop.signal.throwIfAborted();
  commit.isEnding = true;
  commit.hasRequestedCommit = true;
  return checks;
}

/** Of two transactions that wait for each other's job IDs, a broker aborts one. The records are still here, so it is repeated, too. */
function canRepeat({ writes, consumed }: Commit, error: unknown): boolean {
  // It can never be committed, and its job keeps a slot meanwhile.
  if (isJob(consumed) && consumed.isCancelled) return false;
  // A failover must not cost a job an attempt or fail a flow, although it can outlast the transaction.
  const outlastsFailover = isJob(consumed) || writes.some(isInFlow);
  if (outlastsFailover && withCause(error).some(isInterruption)) return true;
  const isDeadlock =
    error instanceof TidemarkError && error.error === 'TRANSACTION_ABORTABLE' && writes.some(hasJobId);
  const isOutdated = withCause(error).some((each) => each instanceof PartitionsChanged);
  return isDeadlock || isOutdated || hasExpired(error) || rejectionIn(error) !== undefined;
}

function timeoutError({ isEnding, rejections }: Commit, { timeoutMs }: SendDeadline): TidemarkError {
  const within = `within ${timeoutMs} ms (sendTimeout)`;
  if (isEnding) {
    const text = `the coordinator did not confirm the commit ${within}. It is unknown whether the transaction was committed`;
    return new TransactionOutcomeUnknown('REQUEST_TIMED_OUT', text);
  }
  const [cause] = rejections.values();
  const text = `the transaction was not committed, because its records were not stored ${within}`;
  return cause === undefined
    ? new TidemarkError('REQUEST_TIMED_OUT', text)
    : new TidemarkError(cause.error, `${text}: ${cause.detail}`, { cause });
}

const closedError = (): TidemarkError => new TidemarkError('INVALID_REQUEST', 'the client is closed');
