// Commits the writes of a handler together with the completion of its job.
//
// The handler's work is already done, so if the cluster is at a limit, the commit is retried indefinitely
// instead of failing the job. Between attempts, it holds neither an open transaction nor a producer. Retrying
// is safe even after an unknown outcome, because the leader completes a job only once.
import { BACKOFF, RetryTimer, Semaphore, sleep } from '@tidemark/async';
import type { Clock, Timer } from '@tidemark/core';
import { errorMessageOf } from '../handler-outcome.ts';
import type { BlockedTopics } from '../producer/blocked-topics.ts';
import type { JobCompletion } from '../queue/job-completion.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { newCommit, setUpAll, writtenTopics, type Commit } from './buffered-commit.ts';
import { isTemporary } from './commit-errors.ts';
import { followUpContent } from './follow-up-jobs.ts';
import { UnrecoverableError } from '../jobs/retries.ts';
import { writeBytes, type BufferedWrite } from './transaction-buffer.ts';
import { MAX_PRODUCERS, type TransactionProducers } from './transaction-producers.ts';
import { TransactionTimeouts } from './transaction-timeouts.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

/**
 * Thrown if the writes of a handler can never be committed. The job is not retried, because that would repeat
 * the work with the same outcome.
 */
export class CommitRejected extends UnrecoverableError {
  constructor(cause: unknown) {
    super(`the handler has finished, but its transaction cannot be committed: ${errorMessageOf(cause)}`, {
      cause,
    });
  }
}

/**
 * The shared retry state of all commits from one queue to the same set of topics. These commits probably hit
 * the same limit, so they retry one at a time. Otherwise, thousands of them could occupy all producers and
 * flood the brokers.
 */
interface Route {
  readonly firstAttempts: Semaphore;
  readonly retries: Semaphore;
  readonly retryTimer: RetryTimer;
  commitCount: number;
}

/**
 * How often a commit attempt checks for topics that cannot accept writes. The attempt is aborted when two
 * successive checks find the same topic blocked.
 */
const BLOCKED_CHECK_MS = 250;

export class JobCommitter {
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #producers: TransactionProducers;
  readonly #stalled: WriteStallDetector;
  readonly #routes = new Map<string, Route>();

  constructor(options: ClientOptions, producers: TransactionProducers, stalled: WriteStallDetector) {
    this.#clock = clockOf(options);
    this.#random = options.random ?? Math.random;
    this.#producers = producers;
    this.#stalled = stalled;
  }

  /**
   * Commits `writes` and completes `job` atomically. Resolves with true after the commit, or with false if
   * the worker has lost the job or is closed. Rejects with `CommitRejected` for a permanent error.
   */
  async commit(queue: string, writes: readonly BufferedWrite[], job: JobCompletion): Promise<boolean> {
    const topics = writtenTopics(writes);
    const bytes = writes.reduce((sum, write) => sum + writeBytes(write), 0);
    const timeouts = new TransactionTimeouts(Infinity, writes.length, bytes);
    const commit: Commit = newCommit(
      writes,
      { queue, acceptIn: (own) => job.acceptIn(own, followUpContent(commit.receipts)) },
      timeouts,
      job.stop,
    );
    try {
      await job.reported;
      await this.#stalled.during(topics, () => this.#persist(`${queue} ${topics.join()}`, commit, job));
    } catch (error) {
      if (job.stop.signal.aborted) return false;
      throw new CommitRejected(error);
    }
    for (const [write, receipt] of commit.receipts) write.receipt = receipt;
    return true;
  }

  async #persist(routeName: string, commit: Commit, job: JobCompletion): Promise<void> {
    const { signal } = commit.stop;
    const route = this.#routes.get(routeName) ?? this.#createRoute();
    this.#routes.set(routeName, route);
    route.commitCount += 1;
    const retry = async (): Promise<boolean> => {
      await sleep(this.#clock, route.retryTimer.remainingMs, signal);
      const isCommitted = await this.#attempt(commit, job);
      if (isCommitted) route.retryTimer.reset();
      else route.retryTimer.backOff();
      return isCommitted;
    };
    try {
      let isCommitted = await route.firstAttempts.run(() => this.#attempt(commit, job), { signal });
      while (!isCommitted) {
        await job.confirmLock();
        isCommitted = await route.retries.run(retry, { signal });
      }
    } finally {
      if (--route.commitCount === 0) this.#routes.delete(routeName);
    }
  }

  #createRoute(): Route {
    return {
      firstAttempts: new Semaphore(MAX_PRODUCERS),
      retries: new Semaphore(1),
      retryTimer: new RetryTimer(this.#clock, { ...BACKOFF.background, random: this.#random }),
      commitCount: 0,
    };
  }

  /** Makes one commit attempt. Resolves with false after a temporary error, so that the caller retries. */
  async #attempt(commit: Commit, job: JobCompletion): Promise<boolean> {
    const stopWatching = this.#abortIfBlocked(commit);
    try {
      await setUpAll(commit.writes);
      job.requireQuota();
      await this.#producers.attempt(commit);
      return true;
    } catch (error) {
      if (!isTemporary(error)) throw error;
      job.blocked(error);
      return false;
    } finally {
      stopWatching();
    }
  }

  /**
   * Aborts the attempt if its producer is stuck on a partition without a leader or with too few replicas.
   * While the transaction stays open, it blocks `read_committed` readers of all its other partitions. Returns
   * a function that stops the checks.
   */
  #abortIfBlocked(commit: Commit): () => void {
    let earlier: BlockedTopics | undefined;
    let timer: Timer;
    const check = (): void => {
      const { producer, rejections } = commit;
      const blocked = producer?.blockedTopics();
      for (const [topic, error] of blocked ?? []) {
        if (earlier?.has(topic) !== true) continue;
        rejections.set(topic, error);
        producer!.failTransaction(error);
      }
      earlier = blocked;
      timer = this.#clock.setTimer(BLOCKED_CHECK_MS, check);
    };
    timer = this.#clock.setTimer(BLOCKED_CHECK_MS, check);
    return () => timer.cancel();
  }
}
