// Reports to the brokers which records the application has started, because only these count as attempts if the consumer crashes.
//
// Contract: a job that is soon finished costs no request. If the consumer crashes before it has reported a start, its records become suspects.
// These are started only after the broker has stored that, so a record that always crashes its consumer runs out of attempts.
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
   * The jobs run in another process, which survives a crash of this one. Their starts are reported only for a rate limit, so such a
   * crash uses no attempt.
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
  /** The end of the wait for the broker, and after its response of that for the application. */
  untilMs: number;
}

/** Jobs that have not finished are reported at this interval, in ms. */
const REPORT_MS = 100;
/** How long a confirmed suspect waits for the application, which may have turned to something else, in ms. */
const TAKE_MS = 100;

/** A suspect that has run for this part of the lock time without a crash is assumed to be a long job, and the next one starts beside it. */
const ALONE_PART = 1 / 3;

export class JobStartReporter<K, V> {
  readonly #options: JobStartReporterOptions;
  readonly #reportTimer: DeadlineTimer;
  readonly #timer: DeadlineTimer;
  #unreported: LockedRecords[] = [];
  #starting: Starting<K, V> | undefined;
  /** The last suspect that has to be processed without other such suspects. */
  #alone: LockedRecords | undefined;
  /** When the next one may start beside it. */
  #aloneUntilMs = Infinity;
  /** The group has a rate limit, in which a record counts from the report of its start. */
  isUrgent = false;

  constructor(options: JobStartReporterOptions) {
    this.#options = options;
    this.#reportTimer = new DeadlineTimer(options.clock, () => this.#report());
    this.#timer = new DeadlineTimer(options.clock, () => this.#tick());
  }

  /** Number of records that are kept here: 0 or 1. */
  get recordCount(): number {
    return this.#starting === undefined ? 0 : 1;
  }

  get kept(): readonly LockedRecords[] {
    return this.#starting === undefined ? [] : [this.#starting.suspect.locked];
  }

  /** The application has requested a job and is about to get a suspect. If it got another job first, the suspect would count without running. */
  get isConfirming(): boolean {
    return this.#starting?.isConfirmed === false && this.#nowMs < this.#starting.untilMs;
  }

  /** Whether records with this rule have to wait for another suspect. */
  isBlocked(rule: ShareStartRuleOutput): boolean {
    return (isSuspect(rule) && this.#starting !== undefined) || this.waitsForJob(rule);
  }

  /** Whether records with this rule have to wait while another suspect runs. They must not take the place of other records meanwhile. */
  waitsForJob(rule: ShareStartRuleOutput): boolean {
    return this.#alone !== undefined && rule === 'SHARE_START_RULE_ALONE';
  }

  /** Returns the record if the application can have it at once. A suspect comes from `takeConfirmed` later. */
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

  /** A job is acknowledged or lost. */
  jobEnded(): void {
    const alone = this.#alone;
    if (alone === undefined) return;
    const untilMs = Math.min(alone.lockedUntilMs, this.#aloneUntilMs);
    if (alone.hasResult === true || untilMs <= this.#nowMs) {
      this.#alone = undefined;
      this.#options.onUpdate();
    } else this.#timer.setAt(untilMs);
  }

  /** Reports the jobs that are running, and returns the suspect that the application has not got yet. */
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
    // The start may be stored although the broker then fails. Only a release at the next leader gives that attempt back.
    suspect.locked.outlivesLock = true;
    const error = await acknowledger.send(suspect.locked, 'start');
    if (this.#starting !== starting) return;
    if (error === undefined && this.#nowMs < suspect.locked.lockedUntilMs) {
      starting.isConfirmed = true;
      starting.untilMs = this.#nowMs + TAKE_MS;
      this.#timer.setAt(starting.untilMs);
    } else {
      // After an error, the lock is lost, so a release could only end a later delivery.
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
