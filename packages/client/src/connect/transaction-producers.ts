// A pool of transactional producers. Each commit attempt has one producer to itself.
//
// Transactional IDs are random, because nothing relies on them for fencing:
// - The group's generation fences the offsets of a process that has lost its partitions (KIP-447).
// - A job's lock fences its completion.
// - The open transaction of a crashed process is aborted when its heartbeats stop.
import { TidemarkError, type Clock } from '@tidemark/core';
import { newMemberId } from '../group/member-identity.ts';
import { Producer } from '../producer/producer.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { ProducerFenced, TransactionOutcomeUnknown } from '../transaction/transaction-errors.ts';
import { isJob, storeAll, writtenTopics, type Commit } from './buffered-commit.ts';
import { closedError, hasExpired, hasTimedOut } from './commit-errors.ts';
import { CommitPermits } from './commit-permits.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import { MAX_RECORD_BYTES } from './provisioner.ts';
import type { TransactionTimeouts } from './transaction-timeouts.ts';

export const MAX_PRODUCERS = 16;
/**
 * How often a throttled batch is sent before its transaction fails. Three attempts take about 0.3 s, which
 * outlasts a short overload of a broker.
 */
const MAX_THROTTLED_ATTEMPTS = 3;

export class TransactionProducers {
  readonly #options: ClientOptions;
  readonly #clock: Clock;
  readonly #idPrefix: string;
  readonly #attempts = new CommitPermits(MAX_PRODUCERS);
  readonly #all = new Set<Producer>();
  readonly #discarded = new WeakSet<Producer>();
  /**
   * The idle producers, grouped by their transaction and session timeouts. The last producer of a list is
   * used next.
   */
  readonly #idle = new Map<string, Producer[]>();
  #isClosed = false;

  constructor(options: ClientOptions, idPrefix: string) {
    this.#options = options;
    this.#clock = clockOf(options);
    this.#idPrefix = idPrefix;
  }

  /**
   * Makes one commit attempt, and rejects with the errors of `Producer.transaction`. A broken producer is
   * replaced, so no error affects the next attempt.
   */
  attempt(commit: Commit): Promise<void> {
    const { consumed } = commit;
    return this.#attempts.run(isJob(consumed) ? consumed.queue : '', () => this.#attempt(commit));
  }

  /**
   * Closes a producer and removes it from the pool. Unsent records are dropped, and its transaction is
   * aborted unless the commit has begun.
   */
  async discard(producer: Producer, timeoutMs = CLEANUP_TIMEOUT_MS): Promise<void> {
    this.#discarded.add(producer);
    await producer.close({ timeoutMs });
    this.#all.delete(producer);
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#all].map((producer) => producer.close({ timeoutMs })));
  }

  async #attempt(commit: Commit): Promise<void> {
    const { consumed, stop, timeouts, writes } = commit;
    if (this.#isClosed) stop.abort(closedError());
    stop.signal.throwIfAborted();
    const idle = this.#idleProducers(timeouts);
    if (isJob(consumed) && idle.length > 0) requireQuota(idle.at(-1)!, writtenTopics(writes));
    const producer = idle.pop() ?? this.#create(timeouts);
    producer.setSourceQueue(isJob(consumed) ? consumed.queue : undefined);
    commit.producer = producer;
    let beganMs = Infinity;
    try {
      await producer.transaction((transaction) => {
        beganMs = this.#clock.monotonicMs();
        return storeAll(commit, producer, transaction);
      });
    } catch (error) {
      // This producer's transactional ID has expired. The idle producers were last used even earlier, so
      // discard them too.
      if (hasExpired(error)) for (const each of idle.splice(0)) void this.discard(each);
      if (error instanceof ProducerFenced || error instanceof TransactionOutcomeUnknown || hasExpired(error))
        await this.discard(producer, 0);
      commit.isEnding = false;
      if (hasTimedOut(error)) timeouts.aborted(this.#clock.monotonicMs() - beganMs);
      if (error instanceof TidemarkError && error.error === 'INVALID_TRANSACTION_TIMEOUT') timeouts.refused();
      throw error;
    } finally {
      commit.producer = undefined;
      // A producer that could not begin a transaction may have no registered transactional ID, so it is
      // reused last.
      if (!this.#discarded.has(producer)) idle.splice(beganMs === Infinity ? 0 : idle.length, 0, producer);
    }
  }

  #idleProducers({ timeoutMs, sessionMs }: TransactionTimeouts): Producer[] {
    const key = `${timeoutMs} ${sessionMs}`;
    const idle = this.#idle.get(key) ?? [];
    this.#idle.set(key, idle);
    return idle;
  }

  #create({ timeoutMs, sessionMs }: TransactionTimeouts): Producer {
    const config = {
      ...this.#options.config,
      'transactional.id': `${this.#idPrefix}${newMemberId(this.#options.random ?? Math.random)}`,
      'transaction.timeout.ms': timeoutMs,
      'max.request.size': MAX_RECORD_BYTES,
    };
    const producer = new Producer({
      ...this.#options,
      config,
      checksPartitions: true,
      maxThrottledAttempts: MAX_THROTTLED_ATTEMPTS,
      transactionSessionMs: sessionMs,
    });
    this.#all.add(producer);
    return producer;
  }
}

/**
 * Throws if the producer is throttled for one of the topics. A job's commit then waits for the quota before
 * it opens a transaction, which would block readers.
 */
function requireQuota(producer: Producer, topics: readonly string[]): void {
  const topic = topics.find((each) => producer.isThrottled(each));
  if (topic === undefined) return;
  const text = `the worker has exceeded its quota on a leader of ${topic}. Write less, or raise the quota`;
  throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
}
