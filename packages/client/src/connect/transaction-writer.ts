// Commits buffered transactions within `sendTimeout`. The transactions of job handlers go through
// `JobCommitter` instead.
//
// Transactions that write to the same set of topics form a lane: they are committed in order, and waiting
// ones can share a commit. Different lanes run concurrently. An open transaction blocks `read_committed`
// readers of its partitions, so a transaction that hits a full queue is aborted and retried instead of
// staying open.
import { BACKOFF, retryOnThrow, sleep } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { JOB_ID_HEADER } from '@tidemark/record';
import { PartitionsChanged } from '../producer/outdated-batches.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { ProducerFenced, TransactionOutcomeUnknown } from '../transaction/transaction-errors.ts';
import {
  isInFlow,
  newCommit,
  setUpAll,
  writtenTopics,
  type Commit,
  type ConsumedOffsets,
} from './buffered-commit.ts';
import { CallLanes } from './call-lanes.ts';
import {
  closedError,
  hasExpired,
  hasTimedOut,
  isInterruption,
  rejectionIn,
  withCause,
} from './commit-errors.ts';
import { CommitGroup } from './commit-group.ts';
import { JobCommitter } from './job-committer.ts';
import { LanePace } from './lane-pace.ts';
import { DEFAULT_SEND_TIMEOUT_MS, SendDeadline } from './send-deadline.ts';
import { MAX_TRANSACTION_BYTES, writeBytes, type BufferedWrite } from './transaction-buffer.ts';
import { TransactionProducers } from './transaction-producers.ts';
import { TransactionTimeouts } from './transaction-timeouts.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

/** A transaction that may share one commit with other waiting transactions for the same topics. */
interface GroupMember {
  readonly writes: readonly BufferedWrite[];
  readonly bytes: number;
  readonly deadline: SendDeadline;
  /**
   * The result of the shared commit. False means that it certainly did not commit, and each transaction then
   * retries alone.
   */
  outcome?: Promise<boolean>;
  /** Set if the transaction fails without an attempt, because it has too little time left. */
  lateError?: TidemarkError;
}

const MAX_WAITING_BYTES = 8 * MAX_TRANSACTION_BYTES;

const hasJobId = ({ record }: BufferedWrite): boolean =>
  record.headers.some(({ key }) => key === JOB_ID_HEADER);

export class TransactionWriter {
  /** Commits the transactions of job handlers, using the same producer pool as this writer. */
  readonly jobs: JobCommitter;
  readonly #options: ClientOptions;
  readonly #stalled: WriteStallDetector;
  readonly #timeoutMs: number;
  readonly #lanes = new CallLanes<GroupMember>(MAX_WAITING_BYTES);
  /** The recent commit times of each busy lane, by its name. */
  readonly #paces = new Map<string, LanePace>();
  readonly #producers: TransactionProducers;
  readonly #running = new Set<AbortController>();
  #flowCount = 0;

  constructor(
    options: ClientOptions,
    idPrefix: string,
    stalled: WriteStallDetector,
    timeoutMs = DEFAULT_SEND_TIMEOUT_MS,
  ) {
    this.#options = options;
    this.#producers = new TransactionProducers(options, idPrefix);
    this.jobs = new JobCommitter(options, this.#producers, stalled);
    this.#stalled = stalled;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Commits the writes and the consumed offsets atomically. Rejects with the errors of
   * `Producer.transaction`, at the latest at the deadline. Unless the error is `TransactionOutcomeUnknown`,
   * the transaction will not commit later. The writer stays usable after any error.
   */
  async commit(
    writes: readonly BufferedWrite[],
    consumed?: ConsumedOffsets,
    deadline = new SendDeadline(clockOf(this.#options), this.#timeoutMs),
  ): Promise<void> {
    const lane = writtenTopics(writes).join(', ');
    const bytes = writes.reduce((sum, write) => sum + writeBytes(write), 0);
    // `Topic.process` limits the size of its own commits, so their timeout is not scaled by size.
    const isRound = consumed !== undefined && !writes.some(isInFlow);
    const timeouts = isRound
      ? new TransactionTimeouts(this.#timeoutMs)
      : new TransactionTimeouts(this.#timeoutMs, writes.length, bytes);
    // Flows need not be committed in call order, so each flow gets its own lane.
    const isUnordered = consumed === undefined && writes.every(isInFlow);
    const turns = isUnordered ? `${lane} (flow ${++this.#flowCount})` : lane;
    const canShare =
      consumed === undefined && !isUnordered && deadline.signal === undefined && !writes.some(isInFlow);
    const member: GroupMember | undefined = canShare ? { writes, bytes, deadline } : undefined;
    const pace = this.#paces.get(turns) ?? new LanePace();
    this.#paces.set(turns, pace);
    const commitInTurn = async (): Promise<void> => {
      if (member?.outcome !== undefined && (await member.outcome)) return;
      if (member !== undefined) this.#failIfLate(lane, member, pace);
      const clock = clockOf(this.#options);
      const beganMs = clock.monotonicMs();
      try {
        if (member !== undefined && member.outcome === undefined && (await this.#startGroup(lane, member)))
          return;
        await deadline.waitForSetUp(lane, setUpAll(writes));
        await this.#commitUntil(deadline, newCommit(writes, consumed, timeouts), canRepeat);
      } finally {
        if (deadline.leftMs === 0) pace.timedOut();
        else pace.ended(clock.monotonicMs() - beganMs);
      }
    };
    try {
      // Waiting in the lane needs no timer: the transactions ahead have earlier deadlines, so they end before
      // this one's deadline.
      await this.#lanes.run(turns, bytes, commitInTurn, member);
    } finally {
      if (this.#lanes.isIdle(turns)) this.#paces.delete(turns);
    }
  }

  async close(timeoutMs: number): Promise<void> {
    for (const stop of this.#running) stop.abort(closedError());
    await this.#producers.close(timeoutMs);
  }

  /**
   * Throws if `first` has too little time left for a commit. The late transactions behind it get the same
   * error, as the records of a batch do, because a stack trace for each would slow an overloaded client down.
   */
  #failIfLate(lane: string, first: GroupMember, pace: LanePace): void {
    if (first.lateError !== undefined) throw first.lateError;
    const tooLateMs = pace.tooLateMs(this.#lanes.newest(lane)?.deadline.leftMs ?? 0);
    const isLate = ({ deadline }: GroupMember): boolean =>
      deadline.leftMs <= tooLateMs && deadline.timeoutMs === first.deadline.timeoutMs;
    if (!isLate(first)) return;
    const error = first.deadline.notSentError(lane);
    for (const other of this.#lanes.claim(lane, isLate)) other.lateError = error;
    throw error;
  }

  /**
   * Commits `first` together with the transactions that wait behind it. Resolves with false if `first` must
   * be committed alone.
   */
  async #startGroup(lane: string, first: GroupMember): Promise<boolean> {
    // Yield once: the callers of the previous commit were just answered, and their next transactions can then
    // join this group.
    await sleep(clockOf(this.#options), 0);
    const group = new CommitGroup();
    // The shared commit is abandoned at the deadline of `first`. Leave out transactions with much more time,
    // which would needlessly risk an unknown outcome.
    const latestMs = first.deadline.atMs + first.deadline.leftMs;
    const joins = ({ writes, bytes, deadline }: GroupMember): boolean =>
      deadline.atMs >= first.deadline.atMs && deadline.atMs <= latestMs && group.add(writes, bytes);
    const others = joins(first) ? this.#lanes.claim(lane, joins) : [];
    if (others.length === 0) return false;
    const outcome = this.#commitGroup(lane, group, first.deadline);
    for (const other of others) other.outcome = outcome;
    return outcome;
  }

  /**
   * Makes a single attempt at a shared commit. After a failure, the transactions retry separately, so that
   * one rejected record does not fail or delay the transactions ahead of its own.
   */
  async #commitGroup(lane: string, { writes }: CommitGroup, deadline: SendDeadline): Promise<boolean> {
    const commit = newCommit(writes, undefined, new TransactionTimeouts(this.#timeoutMs, writes.length));
    try {
      await deadline.waitForSetUp(lane, setUpAll(writes));
      await this.#commitUntil(deadline, commit, () => false);
      return true;
    } catch (error) {
      const mayBeCommitted = error instanceof TransactionOutcomeUnknown || error instanceof ProducerFenced;
      if (commit.hasRequestedCommit && (mayBeCommitted || !(hasTimedOut(error) || canRepeat(commit, error))))
        throw error;
      return false;
    }
  }

  async #commitUntil(deadline: SendDeadline, commit: Commit, repeats: typeof canRepeat): Promise<void> {
    const { stop } = commit;
    const { random = Math.random } = this.#options;
    const isRetriable = (error: unknown): boolean =>
      !(error instanceof TransactionOutcomeUnknown) && repeats(commit, error);
    const policy = { ...BACKOFF.failover, random, isRetriable, signal: stop.signal };
    this.#running.add(stop);
    const committed = retryOnThrow(clockOf(this.#options), policy, () =>
      this.#stalled.during(writtenTopics(commit.writes), () => this.#producers.attempt(commit)),
    );
    const isInTime = await deadline.isMetBy(committed);
    this.#running.delete(stop);
    if (isInTime) {
      await committed;
      for (const [write, receipt] of commit.receipts) write.receipt = receipt;
      return;
    }
    const error = timeoutError(commit, deadline);
    stop.abort(error);
    if (commit.producer !== undefined) void this.#producers.discard(commit.producer);
    throw error;
  }
}

/**
 * Whether a failed attempt should be retried from the buffered records. That includes deadlocks: if two
 * transactions wait for each other's job IDs, the broker aborts one of them.
 */
function canRepeat({ writes, timeouts, hasRequestedCommit }: Commit, error: unknown): boolean {
  // The transaction of a fenced producer may have been committed.
  if (error instanceof ProducerFenced && hasRequestedCommit) return false;
  // Retry a flow after any interruption, because a failover can take longer than the transaction's timeout.
  if (writes.some(isInFlow) && withCause(error).some(isInterruption)) return true;
  // Retry after missed heartbeats, unless the producer was fenced. Its transaction may then have been
  // committed.
  if (hasTimedOut(error) && timeouts.hasLostSession && !(error instanceof ProducerFenced)) return true;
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
