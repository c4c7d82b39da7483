// Tells the brokers which records the application has started, because only started records use an attempt if
// the consumer crashes.
//
// Starts are reported with a delay, so a quick job needs no extra request. A record that crashes its consumer
// at once still runs out of attempts:
// 1. The consumer crashes before it has reported the start, so the attempt does not count.
// 2. The broker flags the consumer's records as suspects.
// 3. The next consumer starts a suspect only after the broker has stored the start, so every further crash
//    counts.
import { DeadlineTimer, type Clock } from '@tidemark/core';
import type { ShareStartRuleOutput } from '@tidemark/messages';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import type { Acknowledger } from './acknowledger.ts';
import type { DeliveredRecord } from './delivery.ts';
import type { LockedRecords } from './locked-records.ts';

export interface JobStartReporterOptions {
  readonly clock: Clock;
  readonly acknowledger: Pick<Acknowledger, 'send'>;
  /**
   * Whether the jobs run in another process, which survives a crash of this process. Ordinary starts are then
   * reported only if a rate limit needs them, so that a crash of this process uses no attempt.
   */
  readonly runsJobsRemotely?: boolean | undefined;
  /** Number of records that the application has taken, but not acknowledged yet. */
  readonly inProgress: () => number;
  /** Called when the application may be able to take a record that it could not take before. */
  readonly onUpdate: () => void;
}

interface Starting<K, V> {
  readonly suspect: DeliveredRecord<K, V>;
  isConfirmed: boolean;
  /**
   * Until the broker confirms the start, this is how long other jobs are held back. After the confirmation,
   * it is the deadline for the application to take the record.
   */
  untilMs: number;
}

/**
 * How long start reports are collected before they are sent. A job that has finished by then is not reported.
 */
const REPORT_MS = 100;
/**
 * How long a suspect whose start is stored waits for the application to take it. After that it is released,
 * because the application may have stopped asking for jobs.
 */
const TAKE_MS = 100;

/**
 * Records that are suspected of causing repeated crashes run one at a time. Once such a record has run for
 * this fraction of the lock duration, it is assumed to be merely a long job, and the next one may start.
 */
const ALONE_PART = 1 / 3;

export class JobStartReporter<K, V> {
  readonly #options: JobStartReporterOptions;
  readonly #reportTimer: DeadlineTimer;
  readonly #timer: DeadlineTimer;
  #unreported: LockedRecords[] = [];
  #starting: Starting<K, V> | undefined;
  /**
   * The running record with the start rule `ALONE`. No other record with that rule starts while this is set.
   */
  #alone: LockedRecords | undefined;
  /** The monotonic time from which the record in `#alone` no longer blocks other suspects. */
  #aloneUntilMs = Infinity;
  /**
   * Whether starts are reported without delay. A rate limit needs this, because it counts a record from the
   * report of its start.
   */
  isUrgent = false;

  constructor(options: JobStartReporterOptions) {
    this.#options = options;
    this.#reportTimer = new DeadlineTimer(options.clock, () => this.#report());
    this.#timer = new DeadlineTimer(options.clock, () => this.#tick());
  }

  /** 1 while a suspect waits here for the broker's confirmation or for the application, and otherwise 0. */
  get recordCount(): number {
    return this.#starting === undefined ? 0 : 1;
  }

  get kept(): readonly LockedRecords[] {
    return this.#starting === undefined ? [] : [this.#starting.suspect.locked];
  }

  /**
   * Whether the broker is still storing the start of a suspect. No other job is handed out meanwhile: if that
   * job crashed the process, the suspect would lose an attempt without having run.
   */
  get isConfirming(): boolean {
    return this.#starting?.isConfirmed === false && this.#nowMs < this.#starting.untilMs;
  }

  /** Whether records with this rule have to wait for another suspect. */
  isBlocked(rule: ShareStartRuleOutput): boolean {
    return (isSuspect(rule) && this.#starting !== undefined) || this.waitsForJob(rule);
  }

  /**
   * Whether records with this start rule must wait for a running suspect to end. These waiting records do not
   * count against the fetch limit, so that they do not crowd out other jobs.
   */
  waitsForJob(rule: ShareStartRuleOutput): boolean {
    return this.#alone !== undefined && rule === 'SHARE_START_RULE_ALONE';
  }

  /**
   * Registers the start of a record, and returns the record if it can run at once. For a suspect, the broker
   * must store the start first, so this returns undefined and `takeConfirmed` returns the record later.
   */
  begin(delivered: DeliveredRecord<K, V>, rule: ShareStartRuleOutput): DeliveredRecord<K, V> | undefined {
    if (isSuspect(rule)) {
      if (rule === 'SHARE_START_RULE_ALONE') [this.#alone, this.#aloneUntilMs] = [delivered.locked, Infinity];
      void this.#confirm(delivered);
      return undefined;
    }
    const { runsJobsRemotely } = this.#options;
    if (runsJobsRemotely === true && !this.isUrgent) return delivered;
    if (rule === 'SHARE_START_RULE_REPORT') {
      if (this.#unreported.push(delivered.locked) === 1)
        this.#reportTimer.setAt(this.#nowMs + (this.isUrgent ? 0 : REPORT_MS));
    }
    return delivered;
  }

  takeConfirmed(): DeliveredRecord<K, V> | undefined {
    const starting = this.#starting;
    if (starting?.isConfirmed !== true) return undefined;
    this.#starting = undefined;
    const { locked } = starting.suspect;
    if (locked === this.#alone) {
      this.#aloneUntilMs = this.#nowMs + ALONE_PART * locked.lockMs;
      this.#timer.setAt(this.#aloneUntilMs);
    }
    return starting.suspect;
  }

  /**
   * Called when a job is acknowledged or lost. Unblocks the next suspect if the one that had to run alone is
   * done.
   */
  jobEnded(): void {
    const alone = this.#alone;
    if (alone === undefined) return;
    const untilMs = Math.min(alone.lockedUntilMs, this.#aloneUntilMs);
    if (alone.hasResult === true || untilMs <= this.#nowMs) {
      this.#alone = undefined;
      this.#options.onUpdate();
    } else this.#timer.setAt(untilMs);
  }

  /**
   * Reports the starts of running jobs now, and releases a suspect that the application has not taken yet.
   */
  flush(): void {
    this.#reportTimer.cancel();
    this.#timer.cancel();
    this.#report();
    this.#release();
    this.#alone = undefined;
  }

  get #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  async #confirm(suspect: DeliveredRecord<K, V>): Promise<void> {
    const { acknowledger, onUpdate } = this.#options;
    const starting = { suspect, isConfirmed: false, untilMs: this.#nowMs + SLOW_RESPONSE_MS };
    this.#starting = starting;
    this.#timer.setAt(starting.untilMs);
    // The broker may store the start and then fail. Only a release at the next leader gives that attempt
    // back, so keep sending acknowledgements even after the lock time has passed.
    suspect.locked.outlivesLock = true;
    const error = await acknowledger.send(suspect.locked, 'start');
    if (this.#starting !== starting) return;
    if (error === undefined && this.#nowMs < suspect.locked.lockedUntilMs) {
      starting.isConfirmed = true;
      starting.untilMs = this.#nowMs + TAKE_MS;
      this.#timer.setAt(starting.untilMs);
    } else {
      // Release the record only if its start was stored. After an error the lock is already lost, and a
      // release could wrongly end a later delivery.
      if (error === undefined) this.#release();
      this.#starting = undefined;
      if (this.#alone === suspect.locked) this.#alone = undefined;
    }
    onUpdate();
  }

  #tick(): void {
    const starting = this.#starting;
    if (starting !== undefined && this.#nowMs < starting.untilMs) this.#timer.setAt(starting.untilMs);
    else if (starting?.isConfirmed === true) this.#release();
    this.jobEnded();
    this.#options.onUpdate();
  }

  #release(): void {
    if (this.#starting !== undefined)
      void this.#options.acknowledger.send(this.#starting.suspect.locked, 'release');
    this.#starting = undefined;
  }

  #report(): void {
    const started = this.#unreported;
    this.#unreported = [];
    for (const locked of started)
      if (locked.hasResult !== true) void this.#options.acknowledger.send(locked, 'start');
  }
}

export const isSuspect = (rule: ShareStartRuleOutput): boolean =>
  rule === 'SHARE_START_RULE_CONFIRM' || rule === 'SHARE_START_RULE_ALONE';
