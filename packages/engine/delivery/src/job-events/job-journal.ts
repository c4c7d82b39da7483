// Writes the events and the state changes of one share partition to the event log of its queue, and reads
// them back for a new leader.
//
// Contract: a state change is never committed before the events that it reflects. So a job whose final event
// is in the log never runs again, and gets no second final event. A job that is completed in a transaction
// stays pinned (neither finished nor deliverable) until the transaction's marker is in the event log. Only
// one `write` may run at a time.

import type { Sleeper } from '@tidemark/async';
import { FieldWriter } from '@tidemark/codec';
import { failure, isFailure, type Failure, type Offset, type ShardTime, type TopicId } from '@tidemark/core';
import {
  encodeJobEvent,
  encodeLoggedChange,
  isFinalJobEvent,
  splitStateChange,
  StateRecovery,
  type JobOutcome,
  type JobTransaction,
  type SharePartition,
  type ShareSnapshot,
  type ShareStateChange,
} from '@tidemark/queue';
import type { RecordCursor } from '@tidemark/record';
import type { JobSelection } from '../scan/job-selection.ts';
import type { ScanSource } from '../scan/scan-records.ts';
import {
  encodedEventBytes,
  type EncodedEvent,
  type EventSource,
  type ReplayedEvent,
} from './event-log-messages.ts';
import { EventLogSession, SESSION_CLOSED, type EventBatch } from './event-log-session.ts';
import type { EventLogs } from './event-logs.ts';
import { identifyJob } from './job-identity.ts';
import { eventsOfOutcome } from './outcome-events.ts';
import { OutcomeScan } from './outcome-scan.ts';
import { RunningJobs, type RunningJob } from './running-jobs.ts';

export interface JobJournalOptions extends ScanSource {
  readonly logs: Pick<EventLogs, 'call'>;
  /** The topic ID of the event log. */
  readonly topicId: TopicId;
  readonly sleeper: Sleeper;
  readonly time: () => ShardTime;
  readonly selection: () => JobSelection;
  /**
   * Called when a job was unpinned, because the transaction that completes it has ended or rejected the
   * event.
   */
  readonly onChange: () => void;
  /**
   * Called when the outcome of a transaction can no longer be determined. The journal must not be used
   * afterwards.
   */
  readonly onLost: () => void;
  readonly onFatal: (cause: unknown) => void;
}

/** A job whose completion waits for the end of a transaction. */
export interface Pin extends Pick<JobTransaction, 'producerEpoch' | 'producerId'> {
  /** Lower bound of the event log offset of the job's `completed` event. */
  readonly from: number;
  /** Whether the `completed` event is in the event log yet, or the error with which it was rejected. */
  state: 'unwritten' | 'written' | Failure;
}

/** Target size of one append. An append can exceed it by one event. */
const APPEND_BYTES = 512 * 1024;
/** Initial size of the encoding buffer, which is enough for the events of most writes. */
const WRITER_BYTES = 512;
const DELETED = failure('INVALID_RECORD_STATE', 'the job was deleted from its topic');

export class JobJournal {
  readonly running: RunningJobs;
  readonly #options: JobJournalOptions;
  readonly #source: EventSource;
  readonly #session: EventLogSession;
  readonly #pins = new Map<number, Pin>();
  #records!: SharePartition;
  #stateEpoch = 0;
  /** The events that wait for the next append. */
  #events: (EncodedEvent & Pick<EventBatch, 'completion'>)[] = [];
  #eventBytes = 0;
  /** Buffer that holds the encoded values of the pending events in `#events`. */
  #writer: FieldWriter | undefined;

  constructor(options: JobJournalOptions) {
    const { topicId, index, leaderEpoch } = options.partition;
    this.#options = options;
    this.#source = { topicId, partition: index, leaderEpoch };
    this.#session = new EventLogSession({ ...options, source: this.#source });
    this.running = new RunningJobs(options);
  }

  /** The offset after the last event that was written. */
  get endOffset(): number {
    return this.#session.endOffset;
  }

  /**
   * The event log offset from which the next leader must replay to find the jobs that open transactions are
   * completing. Undefined if there is no such job.
   */
  get pinnedFrom(): number | undefined {
    return this.#pins.values().next().value?.from;
  }

  /** Whether a client or the parent of a flow may be waiting for the next events. */
  get isAwaited(): boolean {
    return this.#session.hasReaders || this.running.hasFlows;
  }

  /**
   * Fences earlier leaders, and reads what they wrote after the checkpoint. A new state has no `eventOffset`,
   * so nothing is read for it.
   */
  async open({
    stateEpoch,
    eventOffset = Infinity,
  }: ShareSnapshot): Promise<StateRecovery<ReplayedEvent> | Failure> {
    const recovery = new StateRecovery<ReplayedEvent>(stateEpoch);
    this.#stateEpoch = stateEpoch;
    return (await this.#session.open(eventOffset, (page) => recovery.add(page))) ?? recovery;
  }

  /**
   * Applies the events that `open` has found to the loaded record states. Call this before the first `write`.
   */
  replay(records: SharePartition, events: readonly ReplayedEvent[]): void {
    this.#records = records;
    for (const event of events) this.#replay(event);
  }

  /**
   * Advances `endOffset` to an offset that the event log is known to have reached. Call this only while no
   * `write` is running.
   */
  advanceTo(offset: number): void {
    this.#session.endOffset = Math.max(this.endOffset, offset);
  }

  findPin(offset: number): Pin | undefined {
    return this.#pins.get(offset);
  }

  /**
   * Registers a job that a transaction is completing. Call this synchronously after the `SharePartition` has
   * pinned the job.
   */
  pinned(
    offset: number,
    { producerId, producerEpoch }: Pick<JobTransaction, 'producerEpoch' | 'producerId'>,
    from = this.endOffset,
  ): Pin {
    const pin: Pin = { producerId, producerEpoch, from, state: 'unwritten' };
    this.#pins.set(offset, pin);
    return pin;
  }

  /**
   * Appends the events for `outcomes` and the state change, and resolves when they are committed. After an
   * error, the journal must not be used any more.
   */
  async write(
    outcomes: readonly JobOutcome[],
    change: ShareStateChange | undefined,
    time: ShardTime,
  ): Promise<Failure | undefined> {
    const { endOffset } = this;
    const unknown: JobOutcome[] = [];
    const ended: number[] = [];
    for (const outcome of outcomes) {
      const { firstOffset, lastOffset, detail } = outcome;
      let unknownFrom = firstOffset;
      // Skip the per-offset cache lookup for cancellations. A seek can cancel a huge range, whose jobs are
      // rarely in the cache of delivered jobs.
      for (let offset = firstOffset; offset <= lastOffset && detail.type !== 'cancelled'; offset++) {
        const job = this.running.get(offset);
        if (job === undefined) continue;
        if (unknownFrom < offset)
          unknown.push({ ...outcome, firstOffset: unknownFrom, lastOffset: offset - 1 });
        unknownFrom = offset + 1;
        this.#add(outcome, offset, job, time);
        if (detail.type === 'completed' && detail.transaction === undefined) ended.push(offset);
      }
      if (unknownFrom <= lastOffset) unknown.push({ ...outcome, firstOffset: unknownFrom });
    }
    for (const offset of ended) this.running.delete(offset);
    const unread = unknown.length === 0 ? undefined : await this.#addUnknown(unknown, time);
    if (unread !== undefined) return unread;
    if (change !== undefined) this.#addChange(change, endOffset);
    const failed = await this.#append();
    if (failed !== undefined) return failed;
    for (const { firstOffset, detail } of unknown) {
      const isMissing =
        detail.type === 'completed' &&
        this.#pins.get(firstOffset)?.state === 'unwritten' &&
        detail.transaction !== undefined;
      if (isMissing) this.#reject(firstOffset, DELETED);
    }
    this.running.prune(this.#records);
    return undefined;
  }

  async #addUnknown(outcomes: readonly JobOutcome[], time: ShardTime): Promise<Failure | undefined> {
    const scan = new OutcomeScan(this.#options, this.#options.selection(), outcomes);
    while (!scan.isDone) {
      await scan.step((outcome, offset, record) => {
        const job = this.running.get(offset) ?? this.#toRunningJob(offset, record);
        if (outcome.detail.type === 'report') this.running.keep(offset, job);
        this.#add(outcome, offset, job, time);
      });
      const failed = this.#eventBytes < APPEND_BYTES ? undefined : await this.#append();
      if (failed !== undefined) return failed;
    }
    return this.#options.sleeper.isClosed ? SESSION_CLOSED : undefined;
  }

  #toRunningJob(offset: number, record: RecordCursor | undefined): RunningJob {
    const leaderEpoch = this.#options.partition.log.epochAt(offset as Offset) ?? -1;
    const identity =
      record === undefined
        ? identifyJob({ ...this.#source, offset, leaderEpoch }, [], 0)
        : this.running.identify(record);
    return { identity, delivery: undefined };
  }

  #add(outcome: JobOutcome, offset: number, job: RunningJob, time: ShardTime): void {
    const transaction = outcome.detail.type === 'completed' ? outcome.detail.transaction : undefined;
    for (const event of eventsOfOutcome(outcome, offset, job, this.#source, time)) {
      const encoded = {
        id: job.identity.id,
        value: encodeJobEvent(event, (this.#writer ??= new FieldWriter(WRITER_BYTES))),
        headers: isFinalJobEvent(event.type) ? job.identity.flow : undefined,
        completion: transaction && { offset, transaction },
      };
      this.#events.push(encoded);
      this.#eventBytes += encodedEventBytes(encoded);
    }
  }

  /**
   * Queues a state change as one or more state records. All parts but the last point replay at `firstOffset`,
   * where the events of this write begin, so that a new leader replays those events if it finds only some of
   * the parts.
   */
  #addChange(change: ShareStateChange, firstOffset: number): void {
    const { topicId, partition, leaderEpoch } = this.#source;
    const stateEpoch = this.#stateEpoch;
    const parts = splitStateChange(change);
    for (const part of parts) {
      const { startOffset, completeCount, batches } = part;
      const eventOffset = change.eventOffset ?? (part === parts.at(-1) ? undefined : firstOffset);
      const logged = {
        topicId,
        partition,
        leaderEpoch,
        stateEpoch,
        startOffset,
        completeCount,
        eventOffset,
        batches,
      };
      const value = encodeLoggedChange(logged, (this.#writer ??= new FieldWriter(WRITER_BYTES)));
      this.#events.push({ id: undefined, value, headers: undefined, completion: undefined });
    }
  }

  async #append(): Promise<Failure | undefined> {
    const all = this.#events;
    this.#events = [];
    this.#eventBytes = 0;
    this.#writer = undefined;
    for (let at = 0; at < all.length;) {
      const events: EncodedEvent[] = [];
      const completions: EventBatch[] = [];
      for (let bytes = 0, changeCount = 0; at < all.length && bytes < APPEND_BYTES; at++) {
        const event = all[at]!;
        bytes += encodedEventBytes(event);
        // Put state records (which have no ID) before the events, which is safe because a batch is atomic.
        // The offset after the last event is then the end of the log, so a listener that resumes there sees
        // no gap after retention has emptied the log.
        if (event.id === undefined) events.splice(changeCount++, 0, event);
        else if (event.completion === undefined) events.push(event);
        else completions.push({ events: [event], completion: event.completion });
      }
      const results = await this.#session.append(
        events.length === 0 ? completions : [{ events }, ...completions],
      );
      if (isFailure(results)) return results;
      for (const batch of completions) {
        const result = results.get(batch)!;
        if (isFailure(result)) this.#reject(batch.completion!.offset, result);
        else this.#follow(batch.completion!.offset, result);
      }
    }
    return undefined;
  }

  #replay({ eventOffset, event, transaction }: ReplayedEvent): void {
    // Ignore the event if its job was lost in an unclean election, because the offset may now belong to
    // another job.
    if (event.offset >= this.#options.partition.log.keptEndOffset(event.leaderEpoch)) return;
    const isOpen = transaction?.isOpen === true;
    if (!this.#records.replay(event, isOpen, this.#options.time()) || !isOpen) return;
    this.pinned(event.offset, transaction, eventOffset);
    this.#follow(event.offset, eventOffset);
  }

  #follow(offset: number, eventOffset: number): void {
    const pin = this.#pins.get(offset)!;
    pin.state = 'written';
    const following = this.#session.isCommitted(eventOffset, pin.producerId).then((isCommitted) => {
      if (isFailure(isCommitted)) this.#options.onLost();
      else this.#unpin(offset, isCommitted);
    });
    following.catch(this.#options.onFatal);
  }

  #reject(offset: number, why: Failure): void {
    const pin = this.#pins.get(offset)!;
    pin.state = why;
    this.#unpin(offset, false);
  }

  #unpin(offset: number, isCommitted: boolean): void {
    this.#pins.delete(offset);
    this.#records.unpin(offset, isCommitted);
    if (isCommitted) this.running.delete(offset);
    this.#options.onChange();
  }
}
