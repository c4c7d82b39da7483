// The state of a share partition on its leader, which deliveries, acknowledgements and controls share. Loads it, and ends locks and delays in time.
//
// Contract: call `changed` or `unlocked` after every change of `records`.

import { Sleeper } from '@tidemark/async';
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
import { LOW_MEMORY_LIMITS, withPriorities, type ShareGroupSettings } from './share-settings.ts';
import { ShareStateStore, type StoreOptions } from './share-state-store.ts';

export interface LeaderStateOptions extends SharePartitionLeaderOptions {
  /** Watches the partition once the state is loaded. */
  readonly watcher: PartitionWatcher;
  readonly onChange: () => void;
  readonly onDownloaded: () => void;
  /** The state must not be used any more. The owner has to set `ended`, and call `close`. */
  readonly end: (why: Failure) => void;
}

export class LeaderState {
  readonly sleeper: Sleeper;
  readonly store: ShareStateStore;
  readonly reader: ShareRecordReader;
  /** Resolves when the state is loaded, or with the reason why it cannot be. The next three fields are undefined until then. */
  readonly loaded: Promise<Failure | undefined>;
  records: SharePartition | undefined;
  deadLetters: PendingDeadLetters | undefined;
  cancellations: RecordCancellations | undefined;
  /** Members since whose first request the state cannot have been replaced, because that needs a group without members. */
  readonly members = new Set<string>();
  ended: Failure | undefined;
  /** Monotonic. */
  usedAtMs: number;
  readonly #options: LeaderStateOptions;
  readonly #timer: DeadlineTimer;
  /** Every fetch and acknowledgement applies the settings, so they are derived only after a change. */
  #derived: { readonly from: ShareGroupSettings; readonly usual: SharePartitionSettings } | undefined;
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(options: LeaderStateOptions) {
    const { clock, onFatal } = options;
    this.#options = options;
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

  get time(): ShardTime {
    const { clock } = this.#options;
    return { nowMs: clock.monotonicMs(), timestampMs: clock.wallMs() };
  }

  get groupSettings(): ShareGroupSettings {
    const settings = this.#options.settings.current;
    return this.records?.needsPriorities === true ? withPriorities(settings) : settings;
  }

  /** The group may get other records now. */
  get hasNewRules(): boolean {
    return this.records!.settings.inspection !== this.groupSettings.rules?.inspection;
  }

  /** Fails unless the state is loaded and has not been replaced since. */
  check(): Promise<Failure | undefined> {
    return this.store.inTime(this.loaded.then((failed) => failed ?? this.store.check()));
  }

  /** Fails unless the state is loaded and still in use. */
  async checkLoaded(): Promise<Failure | undefined> {
    return (await this.store.inTime(this.loaded)) ?? this.ended;
  }

  /** The state must be loaded. */
  applySettings(): void {
    this.records!.settings = this.#settings;
  }

  /** Members read one after the other, so that no two of them read the same records. */
  serialize<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(read);
    this.#queueTail = result;
    return result;
  }

  /** Returns false if there is nothing to inspect at the moment. */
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

  /** No response depends on this, but without it, the next leader would keep the locks. */
  unlocked(options?: StoreOptions): void {
    this.changed();
    if (this.records !== undefined) void this.store.stored(options);
  }

  /** After every change: sets the next deadline, and wakes a member if it can get records. */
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
    return this.#options.isMemoryLow() ? { ...usual, ...LOW_MEMORY_LIMITS.limits } : usual;
  }

  /** Dead letters in the partition itself would be delivered again, without end. */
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
      // `ShareActivator` looks for pending dead letters in the checkpoint.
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
