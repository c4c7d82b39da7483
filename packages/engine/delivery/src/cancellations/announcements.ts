// Writes the `cancelled` events of one event log, on its leader. Before a broker persists a cancellation, it
// announces the attempt with a `cancelling` event, and afterwards it reports the outcome.
//
// Contract: an announcement stays open until the `cancelled` event is committed, or until it is known that
// the job was not cancelled. If the broker never reports, this class looks the outcome up. A job gets one
// `cancelled` event, even if several brokers cancel it.

import { retryUntilDone, Semaphore } from '@tidemark/async';
import { failure, isFailure, type Failure } from '@tidemark/core';
import { encodeJobEvent, jobEventTypeOf, type IdentifiedJobEvent, type JobEvent } from '@tidemark/queue';
import { copyFlowHeaders, type JobPosition, type RecordCursor, type RecordHeader } from '@tidemark/record';
import { appendEvents } from '../job-events/append-events.ts';
import type { EventLogSource, EventReader } from '../job-events/event-reader.ts';

/**
 * The result of checking an announced cancellation:
 * - `has-event`: the `cancelled` event is already in the log.
 * - `needs-event`: the job was cancelled, but the event is missing.
 * - `not-stored`: the cancellation is not persisted, at least not yet.
 * - `void`: the job has moved, or has ended in another way.
 */
export type CheckOutcome = 'has-event' | 'needs-event' | 'not-stored' | 'void' | Failure;

export interface AnnouncementsOptions extends EventLogSource {
  /** Looks up whether an announced cancellation was persisted. See `CancellationChecks`. */
  readonly check: (log: EventLogSource, announcement: Announcement, offset: number) => Promise<CheckOutcome>;
  readonly onFatal: (cause: unknown) => void;
}

export interface Announcement {
  readonly id: string;
  readonly event: JobEvent<'cancelling'>;
  /** The job's flow headers, which its final event must carry. Empty if the job is not part of a flow. */
  readonly headers: readonly RecordHeader[];
}

interface OpenAnnouncement {
  latest: Announcement;
  /** The event log offset of the job's first open announcement. */
  readonly offset: number;
  /** Number of announcements for this job that their senders have not withdrawn. */
  count: number;
  /** Monotonic time after which the announcement is dropped if the cancellation is still not persisted. */
  expiresAtMs: number;
  writing?: Promise<Failure | undefined> | undefined;
  /**
   * Set after an append of the `cancelled` event has failed with an unknown outcome. If the event was stored
   * anyway, it lies before this offset.
   */
  uncertainTo?: number;
}

/** An announced cancellation that is still not persisted after this time is considered failed. */
export const ANNOUNCEMENT_MS = 600_000;
/**
 * Backoff between checks of open announcements. The cancelling broker usually reports the outcome long before
 * the first check.
 */
const CHECK = { firstMs: 3_000, maxMs: 30_000 };
const CATCH_UP_MS = 2_000;
const MAX_CHECKS = 64;
/**
 * Maximum number of open announcements. Each takes less than 3 KiB of memory, and usually about 500 bytes.
 */
const MAX_OPEN = 20_000;
const MAX_RECENT = 10_000;
const FULL = failure(
  'THROTTLING_QUOTA_EXCEEDED',
  `${MAX_OPEN} cancellations are in progress, which is the limit`,
);
const BEHIND = failure('OFFSET_NOT_AVAILABLE', 'the event log is being read');

export const announcementKey = ({ topicId, partition, offset }: JobPosition): string =>
  `${topicId}:${partition}:${offset}`;

/**
 * Identifies a job by position, creation time and ID. The position alone is not unique, because another job
 * can reuse it after an unclean election.
 */
const jobKey = ({ id, event }: IdentifiedJobEvent): string =>
  `${announcementKey(event)} ${event.addedMs} ${id}`;

export function announcementRole(record: RecordCursor): Announcement['headers'] | undefined {
  const value = record.value();
  const type = value === null ? undefined : jobEventTypeOf(value);
  return type === 'cancelling' || type === 'cancelled'
    ? (copyFlowHeaders(record.headers()) ?? [])
    : undefined;
}

export class Announcements {
  readonly #options: AnnouncementsOptions;
  readonly #reader: EventReader<Announcement['headers']>;
  /** The announcements whose outcome is not settled yet, keyed by `announcementKey`. */
  readonly #open = new Map<string, OpenAnnouncement>();
  /**
   * The `jobKey` of each job that recently got its `cancelled` event, so that a late announcement causes no
   * second event.
   */
  readonly #recent = new Set<string>();
  readonly #checks = new Semaphore(MAX_CHECKS);
  #isChecking = false;

  /**
   * `reader` must have been created with `announcementRole`. It only has to replay the events of earlier
   * leaders, because this class writes all new announcements itself.
   */
  constructor(options: AnnouncementsOptions, reader: EventReader<Announcement['headers']>) {
    this.#options = options;
    this.#reader = reader;
  }

  get neededFrom(): number {
    let first = Infinity;
    for (const { offset } of this.#open.values()) first = Math.min(first, offset);
    return first;
  }

  /** Restores the open announcements of earlier leaders from the log. Resolves when the leadership ends. */
  async run(): Promise<void> {
    for (let events = await this.#reader.next(); events !== undefined; events = await this.#reader.next()) {
      for (const { id, event, offset, role: headers } of events) {
        if (event.type === 'cancelling') this.#announced({ id, event, headers }, offset);
        // Ignore the `cancelled` events of a drain, which have a leader epoch. They are not final, because an
        // operator can seek back to their jobs.
        else if (event.leaderEpoch < 0) this.#ended({ id, event });
      }
    }
  }

  /** Appends the `cancelling` events, and resolves when they are committed. Errors are transient. */
  add(announcements: readonly Announcement[]): Promise<Failure | undefined> {
    if (this.#open.size >= MAX_OPEN) return Promise.resolve(FULL);
    const { partition } = this.#options;
    const { nextOffset } = partition.log;
    const events = announcements.map((each) => ({ ...each, value: encodeJobEvent(each.event) }));
    const appended = appendEvents(this.#options, events);
    if (partition.log.nextOffset > nextOffset)
      for (const each of announcements) this.#announced(each, nextOffset);
    return appended;
  }

  /**
   * Applies reported outcomes: writes a `cancelled` event for each persisted cancellation, and withdraws the
   * other announcements. Resolves when the events are committed. Errors are transient.
   */
  async settle(
    outcomes: readonly { readonly key: string; readonly isStored: boolean }[],
  ): Promise<Failure | undefined> {
    if (!(await this.#reader.catchUp(CATCH_UP_MS))) return BEHIND;
    for (const { key, isStored } of outcomes) {
      const open = this.#open.get(key);
      if (!isStored && open !== undefined && --open.count === 0) this.#open.delete(key);
    }
    const stored = outcomes.flatMap(({ key, isStored }) => (isStored ? [key] : []));
    const isCertain = (key: string): boolean => this.#open.get(key)?.uncertainTo === undefined;
    return (await this.#write(stored.filter(isCertain))) ?? (stored.every(isCertain) ? undefined : BEHIND);
  }

  #announced(latest: Announcement, offset: number): void {
    const { clock, onFatal } = this.#options;
    const key = announcementKey(latest.event);
    if (this.#recent.has(jobKey(latest))) return;
    const expiresAtMs = clock.monotonicMs() + ANNOUNCEMENT_MS;
    const open = this.#open.get(key);
    if (open === undefined) this.#open.set(key, { latest, offset, count: 1, expiresAtMs });
    else Object.assign(open, { latest, count: open.count + 1, expiresAtMs });
    if (!this.#isChecking) this.#checkAll().catch(onFatal);
  }

  #ended(job: IdentifiedJobEvent): void {
    this.#open.delete(announcementKey(job.event));
    if (this.#recent.add(jobKey(job)).size > MAX_RECENT)
      this.#recent.delete(this.#recent.values().next().value!);
  }

  async #write(keys: readonly string[]): Promise<Failure | undefined> {
    const { log } = this.#options.partition;
    const all = [...new Set(keys)].flatMap((key) => this.#open.get(key) ?? []);
    const unwritten = all.filter(({ writing }) => writing === undefined);
    const events = unwritten.map(({ latest }) => ({
      ...latest,
      value: encodeJobEvent({ ...latest.event, type: 'cancelled' }),
    }));
    const firstOffset = log.nextOffset;
    const appended = appendEvents(this.#options, events);
    const endOffset = log.nextOffset;
    const writing = appended.then((failed) => {
      for (const open of unwritten) {
        open.writing = undefined;
        if (failed === undefined) this.#ended(open.latest);
        else if (endOffset > firstOffset) open.uncertainTo = endOffset;
      }
      return failed;
    });
    for (const open of unwritten) open.writing = writing;
    return (await Promise.all(all.map((open) => open.writing!))).find(isFailure);
  }

  async #checkAll(): Promise<void> {
    const { sleeper } = this.#options;
    this.#isChecking = true;
    while (this.#open.size > 0 && !sleeper.isClosed) {
      // An announcement is checked only after it has been open for a whole backoff.
      let due: OpenAnnouncement[] | undefined;
      await retryUntilDone(sleeper, CHECK, async () => {
        if (due !== undefined && (await this.#reader.catchUp(CATCH_UP_MS)))
          await Promise.all(due.map((each) => this.#checks.run(() => this.#check(each))));
        if (due?.some((each) => this.#isOpen(each)) === false) return true;
        due = [...this.#open.values()];
        return false;
      });
    }
    this.#isChecking = false;
  }

  async #check(open: OpenAnnouncement): Promise<void> {
    const { check, clock, partition } = this.#options;
    const { latest, uncertainTo, expiresAtMs } = open;
    const isExpired = clock.monotonicMs() >= expiresAtMs;
    const mayBeUncommitted = partition.highWatermark < Math.min(uncertainTo ?? 0, partition.log.nextOffset);
    if (!this.#isOpen(open) || mayBeUncommitted) return;
    const outcome = await check(this.#options, latest, open.offset);
    if (!this.#isOpen(open) || open.latest !== latest || open.uncertainTo !== uncertainTo) return;
    const key = announcementKey(latest.event);
    if (outcome === 'needs-event') await this.#write([key]);
    else if (outcome === 'has-event') this.#ended(latest);
    else if (outcome === 'void' || (outcome === 'not-stored' && isExpired)) this.#open.delete(key);
  }

  #isOpen(open: OpenAnnouncement): boolean {
    return !this.#options.sleeper.isClosed && this.#open.get(announcementKey(open.latest.event)) === open;
  }
}
