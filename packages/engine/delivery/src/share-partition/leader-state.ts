// The in-memory state of a share partition on its leader, shared by deliveries, acknowledgements and operator
// controls. This class loads the state, and runs the timer that expires locks and retry delays.
//
// Contract: call `changed` or `unlocked` after every change of `records`.

import { Sleeper, DelayMeter } from '@tidemark/async';
import {
  DeadlineTimer,
  failure,
  isFailure,
  type Failure,
  type ShardTime,
  type TopicName,
} from '@tidemark/core';
import type { SharePartition, SharePartitionSettings } from '@tidemark/queue';
import type { PartitionWatcher } from '@tidemark/replica';
import { PendingDeadLetters } from '../dead-letters/pending-dead-letters.ts';
import { jobSelection } from '../scan/job-selection.ts';
import { RecordCancellations } from './record-cancellations.ts';
import type { SharePartitionLeaderOptions } from './share-leader-types.ts';
import { ShareRecordReader } from './share-record-reader.ts';
import { withPriorities, type ShareGroupSettings } from './share-settings.ts';
import { ShareStateStore, type StoreOptions } from './share-state-store.ts';

export interface LeaderStateOptions extends SharePartitionLeaderOptions {
  /** Watches the partition once the state is loaded. */
  readonly watcher: PartitionWatcher;
  readonly onChange: () => void;
  readonly onDownloaded: () => void;
  /** Called when the state has become unusable. The owner must then set `ended` and call `close`. */
  readonly end: (why: Failure) => void;
}

export class LeaderState {
  readonly sleeper: Sleeper;
  readonly store: ShareStateStore;
  readonly reader: ShareRecordReader;
  /**
   * Resolves when the state is loaded, or with the reason why it cannot be. The next three fields are
   * undefined until then.
   */
  readonly loaded: Promise<Failure | undefined>;
  records: SharePartition | undefined;
  deadLetters: PendingDeadLetters | undefined;
  cancellations: RecordCancellations | undefined;
  /**
   * Members for which the state was already verified to be current. One check per member is enough, because
   * the stored state can only be replaced while the group has no members.
   */
  readonly members = new Set<string>();
  ended: Failure | undefined;
  /** Monotonic time of the last use, by which idle states are evicted from memory. */
  usedAtMs: number;
  readonly #options: LeaderStateOptions;
  readonly #timer: DeadlineTimer;
  /**
   * Cache of the partition settings derived from the group settings, because every fetch and acknowledgement
   * needs them.
   */
  #derived: { readonly from: ShareGroupSettings; readonly usual: SharePartitionSettings } | undefined;
  readonly #delays: DelayMeter;
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(options: LeaderStateOptions) {
    const { clock, onFatal } = options;
    this.#options = options;
    this.#delays = new DelayMeter(options.listening);
    this.usedAtMs = clock.monotonicMs();
    this.sleeper = new Sleeper(clock);
    this.store = new ShareStateStore({
      ...options,
      sleeper: this.sleeper,
      time: () => this.time,
      settings: () => this.#settings,
      selection: () => jobSelection(this.groupSettings),
      onChange: () => this.unlocked({ mayLinger: true }),
    });
    this.reader = new ShareRecordReader({
      ...options,
      settings: () => this.groupSettings,
      onInspected: () => this.deadLetters?.start(),
    });
    this.#timer = new DeadlineTimer(clock, () => {
      this.records?.tick(this.time);
      this.unlocked();
    });
    this.loaded = this.#load().catch((cause: unknown) => {
      onFatal(cause);
      return failure('UNKNOWN_SERVER_ERROR');
    });
  }

  /** The time for the next input of `records`, which first learns of this broker's delays. */
  get time(): ShardTime {
    const { clock } = this.#options;
    const delayMs = this.#delays.take();
    this.records?.excuse(delayMs);
    return { nowMs: clock.monotonicMs(), timestampMs: clock.wallMs() };
  }

  get groupSettings(): ShareGroupSettings {
    const settings = this.#options.settings.current;
    return this.records?.needsPriorities === true ? withPriorities(settings) : settings;
  }

  /**
   * Whether the group's inspection rules (such as its filter) have changed since the settings were last
   * applied to `records`.
   */
  get hasNewRules(): boolean {
    return this.records!.settings.inspection !== this.groupSettings.rules?.inspection;
  }

  /** Fails unless the state is loaded and has not been replaced since. */
  check(): Promise<Failure | undefined> {
    return this.store.withWriteTimeout(this.loaded.then((failed) => failed ?? this.store.check()));
  }

  /** Fails unless the state is loaded and still in use. */
  async checkLoaded(): Promise<Failure | undefined> {
    return (await this.store.withWriteTimeout(this.loaded)) ?? this.ended;
  }

  /** Applies the group's current settings to `records`. The state must be loaded. */
  applySettings(): void {
    this.records!.settings = this.#settings;
  }

  /** Runs `read` after all earlier reads have ended, so that no two members read the same records. */
  serialize<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(read);
    this.#queueTail = result;
    return result;
  }

  /** Runs one inspection step of the reader. Returns false if the step made no progress. */
  async inspect(step: 'inspectInBackground' | 'inspectAgain'): Promise<boolean> {
    const records = this.records!;
    records.settings = this.#settings;
    const before = records.window.inspectFrom;
    await this.reader[step](records);
    if (records.window.inspectFrom === before) return false;
    records.tick(this.time);
    this.unlocked();
    return true;
  }

  /**
   * Call this after records were unlocked. It also persists the change in the background: no response waits
   * for that write, but without it the next leader would restore the locks.
   */
  unlocked(options?: StoreOptions): void {
    this.changed();
    if (this.records !== undefined) void this.store.stored(options);
  }

  /**
   * Call this after every change of `records`. It resets the timer, wakes a waiting member if records are
   * available, and starts writing pending dead letters.
   */
  changed(): void {
    if (this.records === undefined || this.ended !== undefined) return;
    this.setTimer();
    this.#options.onChange();
    this.deadLetters?.start();
  }

  /** Call this when the next deadline of the records may have changed. */
  setTimer(): void {
    this.#timer.setAt(this.records!.nextDeadlineMs);
  }

  close(why: Failure): void {
    this.sleeper.close();
    this.#timer.cancel();
    this.store.close(why);
  }

  get #settings(): SharePartitionSettings {
    const settings = this.groupSettings;
    if (this.#derived?.from !== settings) {
      const hasDeadLetters = this.#deadLetterTopic !== undefined;
      const { inspection, hasPolicies = false } = settings.rules ?? {};
      this.#derived = { from: settings, usual: { hasDeadLetters, inspection, hasPolicies, ...settings } };
    }
    const { usual } = this.#derived;
    const reduced = this.#options.reducedLimits();
    if (reduced === undefined) return usual;
    return {
      ...usual,
      maxStoredBatches: Math.min(usual.maxStoredBatches, reduced.maxStoredBatches),
      maxIndexBytes: Math.min(usual.maxIndexBytes, reduced.maxIndexBytes),
      maxStateBytes: Math.min(usual.maxStateBytes, reduced.maxStateBytes),
    };
  }

  /**
   * The group's dead-letter topic, or undefined if that is the consumed topic itself, where dead letters
   * would be redelivered in an endless loop.
   */
  get #deadLetterTopic(): TopicName | undefined {
    const { deadLetterTopic } = this.#options.settings.current;
    return deadLetterTopic === this.#options.partition.topic ? undefined : deadLetterTopic;
  }

  async #load(): Promise<Failure | undefined> {
    const { id, partition, deadLetters, onFatal } = this.#options;
    const records = await this.store.load();
    if (isFailure(records)) this.#options.end(records);
    if (isFailure(records) || this.ended !== undefined) return this.ended;
    this.records = records;
    this.deadLetters = new PendingDeadLetters({
      records,
      origin: { groupId: id.groupId, partition },
      sleeper: this.sleeper,
      writer: deadLetters,
      onFatal,
      topic: () => this.#deadLetterTopic,
      // An append to the event log is not enough here, because `ShareActivator` looks for pending dead
      // letters only in the checkpoint.
      stored: () => this.store.checkpointed(),
      clock: this.#options.clock,
      onError: this.#options.onError,
    });
    this.cancellations = new RecordCancellations({
      ...this.#options,
      records,
      store: this.store,
      serialize: (work) => this.serialize(work),
      ended: () => this.ended,
      onChange: () => this.changed(),
    });
    partition.watch(this.#options.watcher);
    this.changed();
    return undefined;
  }
}
