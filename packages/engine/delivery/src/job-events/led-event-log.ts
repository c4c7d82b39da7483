// What the leader of an event log does with its events, during one leadership: it completes cancellations, relays children, and tracks parents.
//
// Contract: the log is the only storage. Where a new leader begins to read it is stored from time to time, in the way of the job IDs.

import { retry, Sleeper } from '@tidemark/async';
import type { ScheduleClient } from '@tidemark/coordinators';
import type { ParentLink, RecordCursor } from '@tidemark/record';
import type { Partition, SuccessfulAppend } from '@tidemark/replica';
import {
  announcementRole,
  Announcements,
  type AnnouncementsOptions,
} from '../cancellations/announcements.ts';
import { childRole, ChildRelay, FLOW_RETRY, type ChildRelayOptions } from '../flows/child-relay.ts';
import { parentRole } from '../flows/parent-renewal.ts';
import { ParentTracker, type ParentTrackerOptions } from '../flows/parent-tracker.ts';
import { JobIdState, type JobIdStates } from '../job-ids/job-id-state.ts';
import { checkedBatchCursor } from '../scan/scanned-records.ts';
import { EventReader } from './event-reader.ts';

export interface LedEventLogOptions extends Omit<
  AnnouncementsOptions & ChildRelayOptions & ParentTrackerOptions,
  'partition' | 'sleeper'
> {
  readonly states: JobIdStates;
  readonly schedules: Pick<ScheduleClient, 'isUsed' | 'send'>;
}

/** A new leader reads about this many events, unless a parent is unfinished. */
const CHECKPOINT_EVENTS = 5_000;
const CHECKPOINT_PAUSE_MS = 1_000;

export class LedEventLog {
  readonly announcements: Announcements;
  readonly parents: ParentTracker;
  readonly #relay: ChildRelay;
  readonly #options: LedEventLogOptions;
  readonly #partition: Partition;
  readonly #sleeper: Sleeper;
  readonly #state: JobIdState;
  readonly #cursor: RecordCursor;
  /** Only the events of flows have headers, so these never read the events that this leader appends for other jobs. */
  readonly #flowReaders: readonly [parents: EventReader<string>, children: EventReader<ParentLink>];
  readonly #readers: readonly Pick<EventReader<unknown>, 'neededFrom' | 'skipTo' | 'wake'>[];
  /** The end of the log at the last checkpoint. Infinity while the state is read or written. */
  #checkedAt = Infinity;
  #isOpen = false;

  constructor(partition: Partition, options: LedEventLogOptions) {
    this.#options = options;
    this.#partition = partition;
    this.#sleeper = new Sleeper(options.clock);
    this.#state = new JobIdState(partition, options.states, this.#sleeper);
    this.#cursor = checkedBatchCursor(options.codecs);
    const source = { ...options, partition, sleeper: this.#sleeper };
    const announced = new EventReader(source, announcementRole);
    const [parents, children] = [new EventReader(source, parentRole), new EventReader(source, childRole)];
    this.#flowReaders = [parents, children];
    this.#readers = [announced, parents, children];
    this.announcements = new Announcements(source, announced);
    this.parents = new ParentTracker(source, parents);
    this.#relay = new ChildRelay(source, children);
    partition.appendListeners.add(this.#appended);
    this.#load()
      .then(() => Promise.all([this.announcements.run(), this.parents.run(), this.#relay.run()]))
      .catch(options.onFatal);
  }

  /** Infinity if no event is needed. */
  get neededFrom(): number {
    return Math.min(
      ...[...this.#readers, this.announcements, this.parents, this.#relay].map(
        ({ neededFrom }) => neededFrom,
      ),
    );
  }

  close(): void {
    this.#partition.appendListeners.delete(this.#appended);
    this.#sleeper.close();
    for (const reader of this.#readers) reader.wake();
  }

  async #load(): Promise<void> {
    const { logStartOffset, nextOffset } = this.#partition.log;
    const isLong = nextOffset - logStartOffset >= CHECKPOINT_EVENTS;
    const from = isLong && (await this.#open()) ? this.#state.startOffset : logStartOffset;
    for (const reader of this.#readers) reader.skipTo(from);
    // Every parent has been in `__schedules`.
    if (!this.#options.schedules.isUsed) for (const reader of this.#flowReaders) reader.skipTo(nextOffset);
    this.#checkedAt = from;
  }

  /** Resolves with false at the end of the leadership. */
  async #open(): Promise<boolean> {
    this.#isOpen ||= (await retry(this.#sleeper, FLOW_RETRY, () => this.#state.open(0))) === undefined;
    return this.#isOpen;
  }

  readonly #appended = (
    bytes: Uint8Array,
    _batches: unknown,
    { baseOffset, lastOffset }: SuccessfulAppend,
  ): void => {
    const cursor = this.#cursor;
    let hasFlows = false;
    cursor.load(bytes);
    while (!hasFlows && cursor.next()) hasFlows = cursor.headerCount > 0;
    if (hasFlows) for (const reader of this.#flowReaders) reader.appended(baseOffset, lastOffset + 1);
    if (lastOffset - this.#checkedAt >= CHECKPOINT_EVENTS)
      this.#checkpoint(lastOffset).catch(this.#options.onFatal);
  };

  /** A failed checkpoint only makes the next leader read more. */
  async #checkpoint(endOffset: number): Promise<void> {
    this.#checkedAt = Infinity;
    await this.#sleeper.sleep(CHECKPOINT_PAUSE_MS);
    if (!this.#sleeper.isClosed && (await this.#open()))
      await this.#state.advance(Math.min(this.neededFrom, this.#partition.lastStableOffset));
    this.#checkedAt = endOffset;
  }
}
