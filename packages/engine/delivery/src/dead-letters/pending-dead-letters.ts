// Writes the pending dead letters of one share partition, with retries.
//
// Contract: a record is finished only when its dead letter is stored. If the dead-letter topic rejects an
// individual record, that record is set aside and retried later, so that it does not block the rest. If the
// topic accepts no writes at all, all dead letters wait.

import { backoffMs, retryUntilDone, type Sleeper } from '@tidemark/async';
import { failure, invariant, type Clock, type ErrorName, type Failure, type TopicName } from '@tidemark/core';
import type { DeadLetter, SharePartition } from '@tidemark/queue';
import type { FailedWrite } from '@tidemark/replica';
import { formatDeadLetterOrigin, type DeadLetterOrigin } from './dead-letter-batches.ts';
import type { DeadLetterWriter } from './dead-letter-writer.ts';

export interface PendingDeadLettersOptions {
  readonly records: SharePartition;
  readonly origin: DeadLetterOrigin;
  readonly writer: Pick<DeadLetterWriter, 'write'>;
  readonly clock: Clock;
  /** The dead-letter topic, if the group has one now. */
  readonly topic: () => TopicName | undefined;
  /** Resolves when the state of the records is stored. */
  readonly stored: () => Promise<Failure | undefined>;
  /** Closed when this broker does not serve the share partition any more. */
  readonly sleeper: Sleeper;
  /** Logs the error when dead letters cannot be written. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

/** The latest reason why dead letters cannot be written. */
export interface PausedDeadLetters {
  /** Number of dead letters of the partition that are not stored yet. */
  readonly count: number;
  readonly error: Failure;
}

/**
 * Maximum number of dead-letter ranges per write attempt. Records from the same batch of the log are written
 * together.
 */
const MAX_LETTERS = 500;
/** These backoffs are long, because each attempt reads the records again. */
const RETRY = { firstMs: 50, maxMs: 2_000 };
const RETRY_REJECTED = { firstMs: 1_000, maxMs: 5_000 };
/**
 * Before rejected dead letters are retried, the leader also waits this multiple of the time that their last
 * attempts took, up to `MAX_REJECTED_WAIT_MS`. This bounds the cost of many or large rejected records.
 */
const REJECTED_WAIT_FACTOR = 20;
const MAX_REJECTED_WAIT_MS = 600_000;
/** An error is logged again after this time, in ms. */
const LOG_INTERVAL_MS = 60_000;
const THROTTLED = failure(
  'THROTTLING_QUOTA_EXCEEDED',
  'the owner of the dead-letter topic setting has used up its producer_byte_rate',
);

export class PendingDeadLetters {
  readonly #options: PendingDeadLettersOptions;
  #isRunning = false;
  /** The error that currently blocks all dead letters of the partition, if any. */
  #blocked: Failure | undefined;
  /** Dead letters that were rejected and wait for their next attempt. */
  #rejected: DeadLetter[] = [];
  /** Rejected dead letters whose next attempt is due, in reverse order. */
  #due: DeadLetter[] = [];
  #rejection: Failure | undefined;
  /** The rounds that have retried rejected dead letters since there last were none. */
  #roundCount = 0;
  /** Time spent on write attempts that had a rejection, since the last retry round began. */
  #rejectingMs = 0;
  #isRoundScheduled = false;
  readonly #loggedAtMs = new Map<ErrorName, number>();

  constructor(options: PendingDeadLettersOptions) {
    this.#options = options;
  }

  get paused(): PausedDeadLetters | undefined {
    const count = this.#options.records.status.dead;
    const error = this.#blocked ?? this.#rejection;
    return count === 0 || error === undefined ? undefined : { count, error };
  }

  /**
   * Starts the write loop if dead letters are pending and it is not running. Call this after every change of
   * the record states.
   */
  start(): void {
    const { records, onFatal } = this.#options;
    if (this.#isRunning || (records.status.dead === 0 && this.#due.length === 0)) return;
    this.#isRunning = true;
    this.#run().catch(onFatal);
  }

  /**
   * Resolves when it is persisted that the dead letters of these records were written, so that no later
   * leader writes them again. The result maps records whose dead-letter writes are paused to an error. Fails
   * with the retriable OFFSET_NOT_AVAILABLE while one of the dead letters is being written.
   */
  async confirmArchived(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const { records, stored } = this.#options;
    const dead = offsets.filter((offset) => records.jobs.describe(offset)?.state === 'dead');
    const { error } = this.paused ?? {};
    if (dead.length > 0 && error === undefined)
      return failure('OFFSET_NOT_AVAILABLE', `the dead letter of record ${dead[0]} is being written`);
    const paused = (offset: number): Failure =>
      failure('INVALID_RECORD_STATE', `another dead letter of record ${offset} is paused: ${error!.message}`);
    return (await stored()) ?? new Map(dead.map((offset) => [offset, paused(offset)]));
  }

  async #run(): Promise<void> {
    const { records, stored, sleeper } = this.#options;
    while (!sleeper.isClosed) {
      const added = records.takeDeadLetters();
      const letters = added.length > 0 ? added : this.#due.splice(-1);
      if (letters.length === 0) break;
      // Persist that the records are dead before writing their dead letters. Otherwise the next leader could
      // deliver a record that already has a dead letter.
      if (added.length > 0) while (!this.#isClosed() && (await stored()) !== undefined);
      await this.#write([...letters].sort((one, other) => one.firstOffset - other.firstOffset));
      void stored();
    }
    if (this.#rejected.length === 0) {
      this.#rejection = undefined;
      this.#roundCount = 0;
    }
    this.#isRunning = false;
  }

  /**
   * Writes the dead letters for the ranges in `letters`, which must be in offset order. Dead records between
   * these ranges are not written.
   */
  async #write(letters: readonly DeadLetter[]): Promise<void> {
    const { records, origin, writer, sleeper, clock } = this.#options;
    let [at, next] = [0, 0];
    /** Returns false if it has made no progress and must back off. */
    const attempt = async (isPersistent: boolean): Promise<boolean> => {
      const first = letters[at]!;
      // Skip the records before the start offset, which were deleted from the log in the meantime.
      next = Math.max(next, first.firstOffset, records.startOffset);
      const topic = this.#options.topic();
      if (topic === undefined) records.dropDeadLetters(next, first.lastOffset);
      if (topic === undefined || next > first.lastOffset) {
        at += 1;
        return true;
      }
      const tried = letters.slice(at, at + MAX_LETTERS);
      const from = next;
      const startedMs = clock.monotonicMs();
      let unwritten: FailedWrite | undefined;
      let hasRejection = false;
      for (const { lastOffset, outcome } of await writer.write(tried, next, origin, topic)) {
        invariant(lastOffset >= next, 'dead letters are written in the order of their offsets');
        const concerned = within(tried, next, lastOffset);
        if (outcome.type === 'written') {
          for (const each of concerned)
            records.deadLettersStored(
              Math.max(next, each.firstOffset),
              Math.min(lastOffset, each.lastOffset),
            );
        } else if (outcome.type === 'rejected' && outcome.scope === 'batch') {
          const letter = concerned.at(-1)!;
          this.#setAside(letter, lastOffset, outcome.error);
          hasRejection = true;
        } else {
          unwritten = outcome;
          break;
        }
        next = lastOffset + 1;
        this.#blocked = undefined;
      }
      if (hasRejection) this.#rejectingMs += clock.monotonicMs() - startedMs;
      if (unwritten?.type === 'throttled') {
        this.#block(THROTTLED);
        await sleeper.sleep(Math.min(unwritten.throttleMs, RETRY.maxMs));
      } else if (unwritten !== undefined && next === from) {
        if (unwritten.type !== 'retriable' || isPersistent) this.#block(unwritten.error);
        return false;
      }
      // Yield to the event loop. A rejection needs no I/O, so a long series of rejections would block it.
      if (hasRejection) await sleeper.sleep(0);
      return true;
    };
    while (at < letters.length && !sleeper.isClosed) await retryUntilDone(sleeper, RETRY, attempt);
    this.#blocked = undefined;
  }

  #block(error: Failure): void {
    this.#blocked = error;
    this.#log(error, 'they are paused');
  }

  #setAside(letter: DeadLetter, offset: number, error: Failure): void {
    const last = this.#rejected.at(-1);
    const { cause, deliveryCount, reason } = letter;
    const isAdjacent =
      last?.lastOffset === offset - 1 &&
      last.cause === cause &&
      last.deliveryCount === deliveryCount &&
      last.reason === reason;
    const firstOffset = isAdjacent ? this.#rejected.pop()!.firstOffset : offset;
    this.#rejected.push({ firstOffset, lastOffset: offset, cause, deliveryCount, reason });
    this.#rejection = failure(error.error, `record ${offset}: ${error.message}`);
    this.#log(this.#rejection, 'some are paused');
    if (!this.#isRoundScheduled) this.#retryRejected().catch(this.#options.onFatal);
  }

  async #retryRejected(): Promise<void> {
    const { sleeper } = this.#options;
    this.#isRoundScheduled = true;
    await sleeper.sleep(backoffMs(RETRY_REJECTED, ++this.#roundCount));
    await sleeper.sleep(Math.min(REJECTED_WAIT_FACTOR * this.#rejectingMs, MAX_REJECTED_WAIT_MS));
    this.#isRoundScheduled = false;
    this.#rejectingMs = 0;
    this.#due = [...this.#rejected.reverse(), ...this.#due];
    this.#rejected = [];
    this.start();
  }

  #log(error: Failure, consequence: string): void {
    const { clock, origin, onError } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#loggedAtMs.get(error.error) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.#loggedAtMs.set(error.error, nowMs);
    onError(error, `writing ${formatDeadLetterOrigin(origin)}: ${consequence}`);
  }

  /**
   * This is a method because TypeScript would otherwise assume that the flag keeps its value across an await.
   */
  #isClosed(): boolean {
    return this.#options.sleeper.isClosed;
  }
}

/** Returns the ranges that overlap the offsets from `first` to `last`, inclusive. */
const within = (letters: readonly DeadLetter[], first: number, last: number): readonly DeadLetter[] =>
  letters.filter(({ firstOffset, lastOffset }) => firstOffset <= last && first <= lastOffset);
