// Commits buffered transactions within `sendTimeout`. `JobCommitter` commits the transactions of jobs.
//
// Transactions with the same topics are committed in order, and waiting transactions share a commit. Others run at
// the same time. An open transaction stops the readers of all its partitions, so one that a full queue refuses is
// aborted and repeated instead of waiting.
import { retryOnThrow, sleep } from '@tidemark/async';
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
import { DEFAULT_SEND_TIMEOUT_MS, SendDeadline } from './send-deadline.ts';
import { MAX_TRANSACTION_BYTES, writeBytes, type BufferedWrite } from './transaction-buffer.ts';
import { TransactionProducers } from './transaction-producers.ts';
import { TransactionTimeouts } from './transaction-timeouts.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

/** A transaction that can share its commit with its neighbors in a lane. */
interface GroupMember {
  readonly writes: readonly BufferedWrite[];
  readonly bytes: number;
  readonly deadline: SendDeadline;
  /** Resolves with false if the group was certainly not committed. Each member then tries alone. */
  outcome?: Promise<boolean>;
  /** The transaction before it has run out of time. */
  followsTimeout?: boolean;
}

const MAX_WAITING_BYTES = 8 * MAX_TRANSACTION_BYTES;
/** After a timeout, a transaction is skipped if it has less than this time, and this share of the newest one's. */
const TOO_LATE = { ms: 5_000, share: 1 / 4 };
const REPEAT_BACKOFF = { firstMs: 20, maxMs: 500 };

const hasJobId = ({ record }: BufferedWrite): boolean =>
  record.headers.some(({ key }) => key === JOB_ID_HEADER);

export class TransactionWriter {
  /** It shares the producers of this writer. */
  readonly jobs: JobCommitter;
  readonly #options: ClientOptions;
  readonly #stalled: WriteStallDetector;
  readonly #timeoutMs: number;
  readonly #lanes = new CallLanes<GroupMember>(MAX_WAITING_BYTES);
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
   * Rejects like `Producer.transaction`, at the latest after the timeout. Unless the error is `TransactionOutcomeUnknown`, the transaction is not
   * committed later. The next commit works after any error.
   */
  async commit(
    writes: readonly BufferedWrite[],
    consumed?: ConsumedOffsets,
    deadline = new SendDeadline(clockOf(this.#options), this.#timeoutMs),
  ): Promise<void> {
    const lane = writtenTopics(writes).join(', ');
    const bytes = writes.reduce((sum, write) => sum + writeBytes(write), 0);
    // A worker of a topic limits its rounds itself.
    const isRound = consumed !== undefined && !writes.some(isInFlow);
    const timeouts = isRound
      ? new TransactionTimeouts(this.#timeoutMs)
      : new TransactionTimeouts(this.#timeoutMs, writes.length, bytes);
    // Flows have no order.
    const isUnordered = consumed === undefined && writes.every(isInFlow);
    const turns = isUnordered ? `${lane} (flow ${++this.#flowCount})` : lane;
    const canShare =
      consumed === undefined && !isUnordered && deadline.signal === undefined && !writes.some(isInFlow);
    const member: GroupMember | undefined = canShare ? { writes, bytes, deadline } : undefined;
    const commitInTurn = async (): Promise<void> => {
      if (member !== undefined && (await (member.outcome ?? this.#startGroup(lane, member)))) return;
      const isTooLate = member !== undefined && this.#isTooLate(lane, member);
      try {
        if (isTooLate) throw deadline.notSentError(lane);
        await deadline.waitForSetUp(lane, setUpAll(writes));
        await this.#commitUntil(deadline, newCommit(writes, consumed, timeouts), canRepeat);
      } finally {
        const next = this.#lanes.waiting(turns).first;
        if (next !== undefined) next.followsTimeout = isTooLate || deadline.leftMs === 0;
      }
    };
    // A transaction's turn comes by its deadline, because those before it have earlier ones.
    await this.#lanes.run(turns, bytes, commitInTurn, member);
  }

  async close(timeoutMs: number): Promise<void> {
    for (const stop of this.#running) stop.abort(closedError());
    await this.#producers.close(timeoutMs);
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

  /** Commits `first` together with the transactions behind it. Resolves with false if it has to try alone. */
  async #startGroup(lane: string, first: GroupMember): Promise<boolean> {
    if (first.deadline.leftMs === 0 || this.#isTooLate(lane, first)) return false;
    first.followsTimeout = false;
    // The callers of the previous group have just been answered, and may begin their next transactions in this turn.
    await sleep(clockOf(this.#options), 0);
    const group = new CommitGroup();
    // The group ends at the deadline of `first`. One with much more time would risk an unknown outcome needlessly.
    const latestMs = first.deadline.atMs + first.deadline.leftMs;
    const joins = ({ writes, bytes, deadline }: GroupMember): boolean =>
      deadline.atMs >= first.deadline.atMs && deadline.atMs <= latestMs && group.add(writes, bytes);
    const others = joins(first) ? this.#lanes.claim(lane, joins) : [];
    if (others.length === 0) return false;
    const outcome = this.#commitGroup(lane, group, first.deadline);
    for (const other of others) other.outcome = outcome;
    return outcome;
  }

  /** Makes only one attempt, because a record that is refused must fail or delay no transaction before its own. */
  async #commitGroup(lane: string, { writes }: CommitGroup, deadline: SendDeadline): Promise<boolean> {
    const commit = newCommit(writes, undefined, new TransactionTimeouts(this.#timeoutMs));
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
    const policy = { ...REPEAT_BACKOFF, random, isRetriable, signal: stop.signal };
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

/** Of two transactions that wait for each other's job IDs, a broker aborts one. The records are still here, so it is repeated, too. */
function canRepeat({ writes, timeouts }: Commit, error: unknown): boolean {
  // A failover must not fail a flow, although it can outlast the transaction.
  if (writes.some(isInFlow) && withCause(error).some(isInterruption)) return true;
  // A fenced producer may have committed.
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
