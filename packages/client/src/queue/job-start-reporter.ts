// Tells the brokers which records the application has started, because only started records use an attempt if
// the consumer crashes.
//
// Starts are reported with a delay, so a quick job needs no extra request. A record that crashes its consumer
// at once still runs out of attempts:
// 1. The consumer crashes before it has reported the start, so the attempt does not count.
// 2. The broker flags the consumer's records as suspects.
// 3. The next consumer starts a suspect only after the broker has stored the start, so every further crash
//    counts.
// 4. A suspect on its last attempt runs beside no other suspect, so that it does not die of their crashes.
import { DeadlineTimer, type Clock } from '@tidemark/core';
import type { ShareStartRuleOutput } from '@tidemark/messages';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import type { Acknowledger } from './acknowledger.ts';
import type { DeliveredRecord, ShareDelivery } from './delivery.ts';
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

type StartRule = Pick<ShareDelivery<unknown, unknown>, 'isLastChance' | 'start'>;

interface Suspect extends StartRule {
  /** The monotonic time from which a record with the rule `ALONE` no longer blocks others with that rule. */
  aloneUntilMs: number;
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
 * this fraction of the lock duration, it is assumed to be merely a long job, and the next one may start. That
 * does not apply to last attempts.
 */
const ALONE_PART = 1 / 3;

export class JobStartReporter<K, V> {
  readonly #options: JobStartReporterOptions;
  readonly #reportTimer: DeadlineTimer;
  readonly #timer: DeadlineTimer;
  #unreported: LockedRecords[] = [];
  #starting: Starting<K, V> | undefined;
  /** The suspects that are starting or running. */
  readonly #suspects = new Map<LockedRecords, Suspect>();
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
  isBlocked(rule: StartRule): boolean {
    return (isSuspect(rule.start) && this.#starting !== undefined) || this.waitsForJob(rule);
  }

  /**
   * Whether records with this start rule must wait for a running suspect to end. These waiting records do not
   * count against the fetch limit, so that they do not crowd out other jobs.
   */
  waitsForJob({ start, isLastChance }: StartRule): boolean {
    if (!isSuspect(start)) return false;
    for (const running of this.#suspects.values()) {
      if (isLastChance || running.isLastChance) return true;
      if (isAlone(start) && isAlone(running.start) && this.#nowMs < running.aloneUntilMs) return true;
    }
    return false;
  }

  /**
   * Registers the start of a record, and returns the record if it can run at once. For a suspect, the broker
   * must store the start first, so this returns undefined and `takeConfirmed` returns the record later.
   */
  begin(
    delivered: DeliveredRecord<K, V>,
    { start, isLastChance }: StartRule,
  ): DeliveredRecord<K, V> | undefined {
    if (isSuspect(start)) {
      this.#suspects.set(delivered.locked, { start, isLastChance, aloneUntilMs: Infinity });
      void this.#confirm(delivered);
      return undefined;
    }
    const { runsJobsRemotely } = this.#options;
    if (runsJobsRemotely === true && !this.isUrgent) return delivered;
    if (start === 'SHARE_START_RULE_REPORT') {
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
    const suspect = this.#suspects.get(locked);
    if (suspect !== undefined) {
      suspect.aloneUntilMs = this.#nowMs + ALONE_PART * locked.lockMs;
      this.#timer.setAt(suspect.aloneUntilMs);
    }
    return starting.suspect;
  }

  /** Called when a job is acknowledged or lost. Unblocks the suspects that have waited for it. */
  jobEnded(): void {
    if (this.#suspects.size === 0) return;
    const { size } = this.#suspects;
    const nowMs = this.#nowMs;
    for (const [locked, { aloneUntilMs }] of this.#suspects) {
      const { hasResult, lockedUntilMs } = locked;
      if (hasResult === true || lockedUntilMs <= nowMs) this.#suspects.delete(locked);
      else this.#timer.setAt(Math.min(lockedUntilMs, aloneUntilMs > nowMs ? aloneUntilMs : Infinity));
    }
    if (this.#suspects.size < size) this.#options.onUpdate();
  }

  /**
   * Reports the starts of running jobs now, and releases a suspect that the application has not taken yet.
   */
  flush(): void {
    this.#reportTimer.cancel();
    this.#timer.cancel();
    this.#report();
    this.#release();
    this.#suspects.clear();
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
      this.#suspects.delete(suspect.locked);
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

const isAlone = (rule: ShareStartRuleOutput): boolean => rule === 'SHARE_START_RULE_ALONE';

export const isSuspect = (rule: ShareStartRuleOutput): boolean =>
  rule === 'SHARE_START_RULE_CONFIRM' || isAlone(rule);
