// Runs the background work of an event log during one leadership: completing cancellations, relaying the
// final events of flow children, and tracking flow parents.
//
// Contract: the event log is the only storage of this work. The offset at which a new leader starts reading
// is checkpointed periodically in a `JobIdState`.

import { BACKOFF, retry, Sleeper } from '@tidemark/async';
import type { ScheduleClient } from '@tidemark/coordinators';
import type { ParentLink, RecordCursor } from '@tidemark/record';
import type { Partition, SuccessfulAppend } from '@tidemark/replica';
import {
  announcementRole,
  Announcements,
  type AnnouncementsOptions,
} from '../cancellations/announcements.ts';
import { childRole, ChildRelay, type ChildRelayOptions } from '../flows/child-relay.ts';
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

/**
 * Number of events between checkpoints. A new leader replays about this many, unless an unfinished flow
 * parent holds the checkpoint back.
 */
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
  /**
   * The readers of flow events. Only flow events have headers, so these readers are notified only of appends
   * with headers, and ordinary jobs cause no reads.
   */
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

  /** The lowest event offset that the background work still needs, or Infinity if it needs none. */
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
    // Every flow parent passes through `__schedules`. If that topic was never used, there are no flow events
    // to replay.
    if (!this.#options.schedules.isUsed) for (const reader of this.#flowReaders) reader.skipTo(nextOffset);
    this.#checkedAt = from;
  }

  /** Opens the stored checkpoint, with retries. Resolves with false if the leadership ends first. */
  async #open(): Promise<boolean> {
    this.#isOpen ||=
      (await retry(this.#sleeper, BACKOFF.background, () => this.#state.open(0))) === undefined;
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

  /**
   * Persists the offset from which the next leader must read. Errors are ignored, because a stale checkpoint
   * only makes that leader read more.
   */
  async #checkpoint(endOffset: number): Promise<void> {
    this.#checkedAt = Infinity;
    await this.#sleeper.sleep(CHECKPOINT_PAUSE_MS);
    if (!this.#sleeper.isClosed && (await this.#open()))
      await this.#state.advance(Math.min(this.neededFrom, this.#partition.lastStableOffset));
    this.#checkedAt = endOffset;
  }
}
