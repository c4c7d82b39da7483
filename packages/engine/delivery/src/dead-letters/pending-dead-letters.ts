// The dead letters of one share partition that are not stored yet.
//
// Contract: a record is finished when its dead letter is stored. A dead letter that its topic rejects is set aside and retried later, so that the
// others do not wait for it. While the topic takes none at all, all of them wait.

import { Backoff, type Sleeper } from '@tidemark/async';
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
  /** Called when dead letters are paused, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

/** The latest reason why dead letters cannot be written. */
export interface PausedDeadLetters {
  /** Number of dead letters of the partition that are not stored yet. */
  readonly count: number;
  readonly error: Failure;
}

/** Dead letters of the same batch of the log are written together, up to this number. */
const MAX_LETTERS = 500;
const RETRY = { firstMs: 50, maxMs: 2_000 };
const RETRY_REJECTED = { firstMs: 1_000, maxMs: 5_000 };
/** Many or large rejected dead letters wait longer: this many times as long as their attempts took, up to `MAX_REJECTED_WAIT_MS`. */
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
  /** Why no dead letter can be written. */
  #blocked: Failure | undefined;
  /** Dead letters that were rejected and wait for their next attempt. */
  #rejected: DeadLetter[] = [];
  /** Rejected dead letters whose next attempt is due, in reverse order. */
  #due: DeadLetter[] = [];
  #rejection: Failure | undefined;
  /** Number of times that rejected dead letters were retried, since there were none. */
  readonly #roundBackoff = new Backoff(RETRY_REJECTED);
  /** The time spent on attempts with a rejection since the last round was scheduled, in ms. */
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

  /** Called after every change of the records. */
  start(): void {
    const { records, onFatal } = this.#options;
    if (this.#isRunning || (records.status.dead === 0 && this.#due.length === 0)) return;
    this.#isRunning = true;
    this.#run().catch(onFatal);
  }

  /**
   * Resolves when no later leader will write the dead letters of these records again. Returns those whose dead letters are paused. Fails with the
   * retriable OFFSET_NOT_AVAILABLE while one is being written.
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
      // Another leader must not deliver these records again.
      if (added.length > 0) while (!this.#isClosed() && (await stored()) !== undefined);
      await this.#write([...letters].sort((one, other) => one.firstOffset - other.firstOffset));
      void stored();
    }
    if (this.#rejected.length === 0) {
      this.#rejection = undefined;
      this.#roundBackoff.reset();
    }
    this.#isRunning = false;
  }

  /** `letters` are in offset order. The records between them may be dead, too, but are not written. */
  async #write(letters: readonly DeadLetter[]): Promise<void> {
    const { records, origin, writer, sleeper, clock } = this.#options;
    const backoff = new Backoff(RETRY);
    for (let at = 0, next = 0; at < letters.length && !sleeper.isClosed;) {
      const first = letters[at]!;
      // Records before the start offset were deleted in the meantime.
      next = Math.max(next, first.firstOffset, records.startOffset);
      const topic = this.#options.topic();
      if (topic === undefined) records.dropDeadLetters(next, first.lastOffset);
      if (topic === undefined || next > first.lastOffset) {
        at += 1;
        continue;
      }
      const tried = letters.slice(at, at + MAX_LETTERS);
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
        backoff.reset();
        this.#blocked = undefined;
      }
      if (hasRejection) this.#rejectingMs += clock.monotonicMs() - startedMs;
      if (unwritten !== undefined) await this.#wait(unwritten, backoff);
      // A rejection needs no I/O, so a series of them would block the event loop.
      else if (hasRejection) await sleeper.sleep(0);
    }
    this.#blocked = undefined;
  }

  #wait(unwritten: FailedWrite, backoff: Backoff): Promise<void> {
    if (unwritten.type !== 'retriable' || backoff.isAtMax) {
      this.#blocked = unwritten.type === 'throttled' ? THROTTLED : unwritten.error;
      this.#log(this.#blocked, 'they are paused');
    }
    const delayMs =
      unwritten.type === 'throttled' ? Math.min(unwritten.throttleMs, RETRY.maxMs) : backoff.next();
    return this.#options.sleeper.sleep(delayMs);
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
    await sleeper.sleep(this.#roundBackoff.next());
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

  /** A method, so that the flag is read again after every await. */
  #isClosed(): boolean {
    return this.#options.sleeper.isClosed;
  }
}

/** The dead letters with records from `first` to `last`. */
const within = (letters: readonly DeadLetter[], first: number, last: number): readonly DeadLetter[] =>
  letters.filter(({ firstOffset, lastOffset }) => firstOffset <= last && first <= lastOffset);
