// The flows in one event log, during one leadership: its children are relayed, and its parents are tracked.
//
// Contract: the log is the only storage. Where a new leader begins to read it is stored from time to time, in the way of the job IDs.

import { retry, Sleeper } from '@tidemark/async';
import type { ScheduleClient } from '@tidemark/coordinators';
import type { Failure } from '@tidemark/core';
import { flowTokenOf, parentLinkOf, type ParentLink, type RecordCursor } from '@tidemark/record';
import type { Partition, SuccessfulAppend } from '@tidemark/replica';
import { JobIdState, type JobIdStates } from '../job-ids/job-id-state.ts';
import { checkedBatchCursor } from '../scan/scanned-records.ts';
import { AnnouncedCancellations, type AnnouncedCancellationsOptions } from './announced-cancellations.ts';
import { FLOW_RETRY, relayChildren, type EndedChildren } from './child-relay.ts';
import { FlowEventReader, type FlowEvent } from './flow-event-reader.ts';
import { ParentTracker, type ParentTrackerOptions } from './parent-tracker.ts';

export interface FlowLogOptions extends Omit<ParentTrackerOptions, 'partition' | 'sleeper'> {
  readonly states: JobIdStates & AnnouncedCancellationsOptions['states'];
  readonly schedules: Pick<ScheduleClient, 'isUsed' | 'send'>;
}

/** A new leader reads about this many events, unless a parent is unfinished. */
const CHECKPOINT_EVENTS = 5_000;
const CHECKPOINT_PAUSE_MS = 1_000;

export class FlowLog {
  readonly parents: ParentTracker;
  readonly #options: FlowLogOptions;
  readonly #partition: Partition;
  readonly #sleeper: Sleeper;
  readonly #state: JobIdState;
  readonly #cursor: RecordCursor;
  readonly #readers: readonly [parents: FlowEventReader<string>, children: FlowEventReader<ParentLink>];
  /** One for each reader. */
  readonly #cancellations: readonly AnnouncedCancellations[];
  /** The end of the log at the last checkpoint. Infinity while the state is read or written. */
  #checkedAt = Infinity;
  #isOpen = false;

  constructor(
    partition: Partition,
    options: FlowLogOptions,
    send: (ended: EndedChildren) => Promise<Failure | undefined>,
  ) {
    this.#options = options;
    this.#partition = partition;
    this.#sleeper = new Sleeper(options.clock);
    this.#state = new JobIdState(partition, options.states, this.#sleeper);
    this.#cursor = checkedBatchCursor(options.codecs);
    const source = { ...options, partition, sleeper: this.#sleeper };
    this.#readers = [new FlowEventReader(source, flowTokenOf), new FlowEventReader(source, parentLinkOf)];
    this.#cancellations = this.#readers.map((reader) => {
      const cancellations = new AnnouncedCancellations(source, reader);
      reader.onEvents = (events: readonly FlowEvent<unknown>[]) => cancellations.apply(events);
      return cancellations;
    });
    this.parents = new ParentTracker(source, this.#readers[0]);
    partition.appendListeners.add(this.#appended);
    this.#load()
      .then(() => Promise.all([this.parents.run(), relayChildren(source, this.#readers[1], send)]))
      .catch(options.onFatal);
  }

  /** Infinity if no event is needed. */
  get neededFrom(): number {
    const announced = this.#cancellations.map(({ neededFrom }) => neededFrom);
    return Math.min(this.parents.neededFrom, this.#readers[1].neededFrom, ...announced);
  }

  close(): void {
    this.#partition.appendListeners.delete(this.#appended);
    this.#sleeper.close();
    for (const reader of this.#readers) reader.wake();
  }

  async #load(): Promise<void> {
    const { logStartOffset, nextOffset } = this.#partition.log;
    // Every parent has been in `__schedules`.
    let from = this.#options.schedules.isUsed ? logStartOffset : nextOffset;
    if (nextOffset - from >= CHECKPOINT_EVENTS && (await this.#open()))
      from = this.#state.startOffset as typeof from;
    for (const reader of this.#readers) reader.skipTo(from);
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
    if (hasFlows) for (const reader of this.#readers) reader.appended(baseOffset, lastOffset + 1);
    if (lastOffset - this.#checkedAt >= CHECKPOINT_EVENTS)
      this.#checkpoint(lastOffset).catch(this.#options.onFatal);
  };

  /** A failed checkpoint only makes the next leader read more. */
  async #checkpoint(endOffset: number): Promise<void> {
    this.#checkedAt = Infinity;
    await this.#sleeper.sleep(CHECKPOINT_PAUSE_MS);
    if (!this.#sleeper.isClosed && this.#options.schedules.isUsed && (await this.#open()))
      await this.#state.advance(Math.min(this.neededFrom, this.#partition.lastStableOffset));
    this.#checkedAt = endOffset;
  }
}
