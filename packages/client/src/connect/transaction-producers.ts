// Runs the attempts of buffered transactions, each with a producer of its own. The transactional IDs are random: the
// group's generation fences the offsets of a process that has lost its partitions (KIP-447), a lock fences the
// completion of a job, and the open transaction of a crashed process ends with its session.
import { Semaphore } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import { newMemberId } from '../group/member-identity.ts';
import { Producer } from '../producer/producer.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import { ProducerFenced, TransactionOutcomeUnknown } from '../transaction/transaction-errors.ts';
import { isJob, storeAll, writtenTopics, type Commit } from './buffered-commit.ts';
import { closedError, hasExpired, hasTimedOut } from './commit-errors.ts';
import { CLEANUP_TIMEOUT_MS } from './graceful-close.ts';
import { MAX_RECORD_BYTES } from './provisioner.ts';
import type { TransactionTimeouts } from './transaction-timeouts.ts';

export const MAX_PRODUCERS = 16;
/** These attempts take about 0.3 s, which outlasts a short overload of a broker. */
const MAX_THROTTLED_ATTEMPTS = 3;

export class TransactionProducers {
  readonly #options: ClientOptions;
  readonly #clock: Clock;
  readonly #idPrefix: string;
  readonly #attempts = new Semaphore(MAX_PRODUCERS);
  readonly #all = new Set<Producer>();
  readonly #discarded = new WeakSet<Producer>();
  /** The key names their timeouts. The last one in a list is used next. */
  readonly #idle = new Map<string, Producer[]>();
  #isClosed = false;

  constructor(options: ClientOptions, idPrefix: string) {
    this.#options = options;
    this.#clock = clockOf(options);
    this.#idPrefix = idPrefix;
  }

  /** Rejects like `Producer.transaction`. The next attempt works after any error. */
  attempt(commit: Commit): Promise<void> {
    return this.#attempts.run(() => this.#attempt(commit));
  }

  /** Drops the records that are not sent, and aborts the transaction unless its commit has begun. */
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
      // The idle producers were used even earlier, so their IDs are probably gone, too.
      if (hasExpired(error)) for (const each of idle.splice(0)) void this.discard(each);
      if (error instanceof ProducerFenced || error instanceof TransactionOutcomeUnknown || hasExpired(error))
        await this.discard(producer, 0);
      commit.isEnding = false;
      if (hasTimedOut(error)) timeouts.aborted(this.#clock.monotonicMs() - beganMs);
      if (error instanceof TidemarkError && error.error === 'INVALID_TRANSACTION_TIMEOUT') timeouts.refused();
      throw error;
    } finally {
      commit.producer = undefined;
      // A producer that got no transactional ID must not be preferred to a producer that has one.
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

/** The commit of a job waits for its quota before it begins, and not while it is open. */
function requireQuota(producer: Producer, topics: readonly string[]): void {
  const topic = topics.find((each) => producer.isThrottled(each));
  if (topic === undefined) return;
  const text = `the worker has exceeded its quota on a leader of ${topic}. Write less, or raise the quota`;
  throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
}
