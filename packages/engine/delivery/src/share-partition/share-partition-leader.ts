// Serves one partition to one share group while this broker leads the partition: loads the state, reads records from the log, stores every
// change before it responds, and ends expired locks.
//
// Contract: every call settles. After `ended` is set, all calls fail with it, and another instance has to be created.

import { Sleeper } from '@tidemark/async';
import {
  DeadlineTimer,
  failure,
  invariant,
  isFailure,
  totalByteLength,
  type Failure,
  type Offset,
  type ShardTime,
  type TopicId,
  type TopicName,
  type Timer,
} from '@tidemark/core';
import {
  DEFAULT_PRIORITY,
  type SharePartition,
  type Acknowledgement,
  type AcquiredRange,
  type MemberLeaveReason,
  type SharePartitionSettings,
  type SharePartitionStatus,
  type ShareSeek,
} from '@tidemark/queue';
import {
  type LogRead,
  type PartitionWatcher,
  type Partition,
  acquiredBatchBytes,
  deliverableBatches,
  checkReadable,
} from '@tidemark/replica';
import { PendingDeadLetters, type PausedDeadLetters } from '../dead-letters/pending-dead-letters.ts';
import { completeInTransaction, type Completion } from '../job-events/transactional-completion.ts';
import { jobSelection } from '../scan/job-selection.ts';
import { ActiveSlots } from './active-slots.ts';
import { DeliveryThrottle } from './delivery-throttle.ts';
import { readJobPolicies } from './read-job-policies.ts';
import { RecordCancellations, type StoreCancellation } from './record-cancellations.ts';
import { findUndeliverable } from './redelivery-check.ts';
import {
  NOTHING,
  type SharePartitionLeaderOptions,
  type AcquireOptions,
  type NextRead,
  type DescribedRecord,
  type ObservedRecords,
  type RecordProgress,
  type CancelOutcome,
  type AcquiredBatches,
} from './share-leader-types.ts';
import { ShareRecordReader } from './share-record-reader.ts';
import { LOW_MEMORY_LIMITS, withPriorities, type ShareGroupSettings } from './share-settings.ts';
import { RELOADING, ShareStateStore } from './share-state-store.ts';
import { stallLogger, type StallLogger } from './stall-logger.ts';

/** A request looks for records for this time before others have their turn, in ms. */
const READ_MS = 100;
/** How soon after a change an activated partition looks for records that expire, in ms. */
const REACTIVATION_MS = 3_000;

export class SharePartitionLeader implements PartitionWatcher {
  readonly #options: SharePartitionLeaderOptions;
  readonly #sleeper: Sleeper;
  readonly #store: ShareStateStore;
  readonly #reader: ShareRecordReader;
  readonly #throttle: DeliveryThrottle;
  readonly #slots: ActiveSlots;
  readonly #timer: DeadlineTimer;
  /** Resolves when the state is loaded, or with the reason why it cannot be. */
  readonly #loaded: Promise<Failure | undefined>;
  #records: SharePartition | undefined;
  #deadLetters: PendingDeadLetters | undefined;
  /** Members since whose first request the state cannot have been replaced, because that needs a group without members. */
  readonly #members = new Set<string>();
  /** Deliveries that are not stored yet, with their members. */
  readonly #unconfirmed = new Map<AcquiredBatches, string>();
  #ended: Failure | undefined;
  /** Members read one after the other, so that no two of them read the same records. */
  #queueTail: Promise<unknown> = Promise.resolve();
  #cancellations: RecordCancellations | undefined;
  /** Members that wait for records, in the order of their requests. */
  readonly #waiting = new Set<() => void>();
  /** The settings for which a waiting member was woken last. */
  #wokenFor: ShareGroupSettings | undefined;
  #usedAtMs: number;
  #isActivated = false;
  #reactivation: Timer | undefined;
  #isActivating = false;
  readonly #logStall: StallLogger;
  /** Number of times that records may have become available. */
  availabilities = 0;

  constructor(options: SharePartitionLeaderOptions) {
    const { clock, onFatal } = options;
    this.#options = options;
    this.#sleeper = new Sleeper(clock);
    this.#logStall = stallLogger(options);
    this.#store = new ShareStateStore({
      ...options,
      sleeper: this.#sleeper,
      time: () => this.#time,
      settings: () => this.#settings,
      selection: () => jobSelection(this.#groupSettings),
      onChange: () => this.#unlocked(true),
      end: (why) => this.end(why),
    });
    const onChange = (): void => this.#available();
    this.#reader = new ShareRecordReader({
      ...options,
      settings: () => this.#groupSettings,
      onDownloaded: onChange,
      onInspected: () => this.#deadLetters?.start(),
    });
    this.#throttle = new DeliveryThrottle({
      ...options,
      settings: () => options.settings.current,
      groupId: options.id.groupId,
      onChange,
    });
    this.#slots = new ActiveSlots({
      ...options,
      leaderEpoch: options.leading.leaderEpoch,
      limit: () => options.settings.current.maxActive,
      lockedCount: () => this.status!.locked,
      stored: () => this.#store.stored(),
      onChange,
    });
    this.#usedAtMs = clock.monotonicMs();
    this.#timer = new DeadlineTimer(clock, () => {
      this.#records?.tick(this.#time);
      this.#unlocked();
    });
    this.#loaded = this.#load().catch((cause: unknown) => {
      onFatal(cause);
      return failure('UNKNOWN_SERVER_ERROR');
    });
  }

  get partition(): Partition {
    return this.#options.partition;
  }

  get hasPriorities(): boolean {
    return this.#options.settings.current.rules?.agingMs !== undefined;
  }

  get isFiltered(): boolean {
    return this.#options.settings.current.rules?.filter !== undefined;
  }

  get isRateLimited(): boolean {
    return this.#throttle.isLimited;
  }

  /** Whether a delivery may have to wait for permits or slots. */
  get needsGrants(): boolean {
    return this.isRateLimited || this.#options.settings.current.maxActive !== undefined;
  }

  get ended(): Failure | undefined {
    return this.#ended;
  }

  /** Undefined while the state is being loaded. */
  get status(): SharePartitionStatus | undefined {
    return this.#records?.status;
  }

  get pausedDeadLetters(): PausedDeadLetters | undefined {
    return this.#deadLetters?.paused;
  }

  get sizeBytes(): number {
    return this.#records?.sizeBytes ?? 0;
  }

  /** Whether the log has records that the group cannot get, because too many earlier ones are unfinished. */
  get isStalled(): boolean {
    const records = this.#records;
    if (records === undefined || records.endOffset >= this.#reader.endOffset) return false;
    return records.status.available === 0 && records.isFull;
  }

  /** Number of records that were archived without a dead letter. */
  get droppedCount(): number {
    return this.#records?.droppedCount ?? 0;
  }

  /** Number of records that were deleted from the log before they were finished. */
  get deletedCount(): number {
    return this.#records?.deletedCount ?? 0;
  }

  /** Number of records that the filter of the group passed over. */
  get filteredCount(): number {
    return this.#reader.filteredCount;
  }

  /** Whether the partition was not used since then, and has no records that need attention. */
  isIdleSince(atMs: number): boolean {
    const { locked = 0, waiting = 0, dead = 0 } = this.status ?? {};
    const isUsed = locked + waiting + dead > 0 || this.#store.isStoring || this.#waiting.size > 0;
    return this.#usedAtMs < atMs && !isUsed;
  }

  /** Locks records for the member and reads them. Returns nothing if none are available. They must not be sent before `confirm`. */
  async deliver(member: string, acquireOptions: AcquireOptions): Promise<AcquiredBatches | Failure> {
    const error =
      (await this.#ready(member, acquireOptions.endsFormerLocks)) ?? checkReadable(this.partition);
    if (error !== undefined) return error;
    return this.#serialize(() => this.#read(member, acquireOptions));
  }

  /** Looks for urgent records. See `SharePartition.urgency`. Infinity if `deliver` would fail, so that the member learns of it. */
  async urgency(member: string, acquireOptions: AcquireOptions): Promise<number> {
    if ((await this.#ready(member, acquireOptions.endsFormerLocks)) !== undefined) return Infinity;
    await this.#serialize(() => this.#reader.lookAhead(this.#records!, acquireOptions.meter));
    return this.#records!.urgency(this.#time) ?? DEFAULT_PRIORITY;
  }

  /** Where `deliver` would read next. Undefined if it would fail, or while a limit of the group is reached. */
  async nextRead(member: string, { endsFormerLocks }: AcquireOptions): Promise<NextRead | undefined> {
    if ((await this.#ready(member, endsFormerLocks)) !== undefined) return undefined;
    const { topic, topicId, index } = this.#options.partition;
    const { nextOffset } = this.#records!;
    if (nextOffset === undefined) return undefined;
    const { isolationLevel } = this.#groupSettings;
    return {
      address: { topic, topicId, partition: index },
      fetchOffset: nextOffset as Offset,
      isolationLevel,
    };
  }

  /** Resolves with the delivery when it is stored, or without records if the member has gone meanwhile. */
  async confirm(member: string, delivery: AcquiredBatches): Promise<AcquiredBatches | Failure> {
    if (delivery.acquired.length === 0) return delivery;
    const failed = await this.#store.stored(false, false);
    if (!this.#unconfirmed.delete(delivery)) return failed ?? NOTHING;
    if (failed === undefined) return delivery;
    this.takeBack(member, delivery.acquired);
    return failed;
  }

  /** The last step of a confirmed delivery. Takes it back if the group was paused meanwhile, or its permits are too old. */
  send(
    member: string,
    delivery: AcquiredBatches,
    { reportsStarts, worker }: AcquireOptions,
  ): AcquiredBatches {
    if (delivery.acquired.length === 0) return delivery;
    if (this.#throttle.send(delivery.acquired, reportsStarts === true)) {
      this.#store.journal?.running.delivered(delivery, member, worker);
      return delivery;
    }
    this.takeBack(member, delivery.acquired);
    return NOTHING;
  }

  /**
   * Resolves when the acknowledgements are stored. See `SharePartition.acknowledge` for the errors. If they contain a release, only
   * REQUEST_TIMED_OUT leaves the outcome unknown. With `mayLinger`, the last results of idle workers wait a moment for the next delivery.
   */
  async acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
    mayLinger = false,
  ): Promise<Failure | undefined> {
    // The sender need not be a member any more, so it is not remembered as one.
    const outdated = this.#members.has(member) ? undefined : await this.#checkState();
    const unknown = outdated === undefined ? this.#records!.unknownPolicies(acknowledgements) : [];
    const error = (unknown.length === 0 ? outdated : await this.#readPolicies(unknown)) ?? this.#ended;
    if (error !== undefined) return error;
    this.#usedAtMs = this.#options.clock.monotonicMs();
    this.#records!.settings = this.#settings;
    const valid = this.#store.withoutRevoked(member, acknowledgements);
    const failed =
      this.#store.admit(valid) ??
      this.#records!.acknowledge(member, valid, this.#time, this.#slots.freeCount);
    this.#changed();
    if (failed !== undefined) return failed;
    this.#throttle.acknowledged(acknowledgements);
    this.sendCancellations(member);
    const lingers = mayLinger && this.#records!.status.locked === 0;
    const releases = acknowledgements.some(({ types }) => types.includes('release'));
    const unstored = await this.#store.stored(lingers, releases);
    if (unstored === undefined || !releases) return unstored;
    // The write may still succeed, and clients repeat a request after errors such as NOT_LEADER_OR_FOLLOWER. A repeated release could end the
    // next delivery to the same member, which has the same delivery count.
    return failure('REQUEST_TIMED_OUT', `the release may or may not be stored: ${unstored.message}`);
  }

  /**
   * Completes a job of a queue in the transaction of `accept`, and resolves when that may be committed. It can be repeated. Errors: those of
   * `acknowledge`, those of a transactional write, and the retriable CONCURRENT_TRANSACTIONS while another transaction has the job.
   */
  async complete(member: string, accept: Completion): Promise<Failure | undefined> {
    const error = (this.#members.has(member) ? undefined : await this.#checkState()) ?? this.#ended;
    if (error !== undefined) return error;
    const onChange = (): void => this.#changed();
    return completeInTransaction(this.#store, this.#records!, member, accept, this.#time, onChange);
  }

  /** See `ShareStateStore.checkpoint`. */
  async checkpoint(eventLogId: TopicId, offset: number): Promise<number | Failure> {
    const failed = (await this.#checkState()) ?? this.#ended;
    return failed ?? (this.#store.eventLogId === eventLogId ? this.#store.checkpoint(offset) : RELOADING);
  }

  /**
   * Delivers finished records again, with the first attempt, or none of them. See `findUndeliverable` and `SharePartition.checkRedelivery` for the
   * errors. The state is loaded again afterwards. Members keep their records.
   */
  async redeliver(offsets: readonly number[]): Promise<Failure | undefined> {
    const errors = await this.undeliverable(offsets);
    if (isFailure(errors)) return errors;
    const [error] = errors.values();
    return error ?? this.#store.redeliver(offsets);
  }

  /** Resolves when it is stored that these records do not wait for their next delivery any more. */
  async endDelays(offsets: readonly number[]): Promise<Failure | undefined> {
    const failed = await this.#checkState();
    if (failed !== undefined) return failed;
    this.#records!.endDelays(offsets);
    this.#changed();
    return this.#store.stored();
  }

  /** The records for which `redeliver` would fail. See `findUndeliverable`. */
  async undeliverable(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const failed = (await this.#store.inTime(this.#loaded)) ?? this.#ended;
    if (failed !== undefined) return failed;
    const records = this.#records!;
    records.settings = this.#settings;
    if (records.needsPriorities) await this.#serialize(() => this.#reader.lookAhead(records));
    return findUndeliverable(this.#options, this.#groupSettings, offsets);
  }

  /** See `PendingDeadLetters.confirmArchived`. */
  async confirmArchived(offsets: readonly number[]): Promise<ReadonlyMap<number, Failure> | Failure> {
    const failed = (await this.#store.inTime(this.#loaded)) ?? this.#ended;
    return failed ?? this.#deadLetters!.confirmArchived(offsets);
  }

  /** Resolves when the changes so far are stored, and so are their events. */
  async stored(): Promise<Failure | undefined> {
    return this.#records === undefined ? undefined : this.#store.stored();
  }

  /** See `ShareStateStore.seek`. */
  async seek(seek: ShareSeek): Promise<Failure | undefined> {
    const failed = await this.#checkState();
    // Only jobs that are known to be unfinished get an event.
    if (failed === undefined && this.#store.journal !== undefined && this.#records!.needsPriorities)
      await this.observe(this.#time.nowMs + this.#options.writeTimeoutMs);
    return failed ?? this.#serialize(() => this.#store.seek(seek)).finally(() => this.#changed());
  }

  /** Does what needs no member: loads the state, which writes pending dead letters, and looks for records that expire or do not match. From then on, it looks again after changes. */
  async activate(): Promise<void> {
    this.#isActivated = true;
    this.#usedAtMs = this.#options.clock.monotonicMs();
    if (this.#isActivating) return;
    this.#isActivating = true;
    await this.#loaded;
    const inspect = (): Promise<boolean> => this.#serialize(() => this.#inspect('inspectInBackground'));
    while (this.#ended === undefined && ((await inspect()) || (await this.#reader.awaitDownload())))
      await this.#sleeper.sleep(1);
    this.#isActivating = false;
  }

  /** Does not change the state of the record. */
  async describe(offset: number): Promise<DescribedRecord | Failure> {
    const failed = await this.#store.inTime(this.#loaded);
    if (failed !== undefined || this.#ended !== undefined) return failed ?? this.#ended!;
    const { deadlineMs, ...described } = this.#records!.describe(offset);
    const { pausedDeadLetters } = this;
    const left = deadlineMs !== undefined && { remainingMs: Math.max(0, deadlineMs - this.#time.nowMs) };
    return { ok: true, ...described, pausedDeadLetters, ...left };
  }

  /** Until `deadlineMs`, it inspects the records whose state is not certain without that. */
  async observe(deadlineMs: number): Promise<ObservedRecords | Failure> {
    const { clock } = this.#options;
    const failed = await this.#checkState();
    if (failed !== undefined) return failed;
    const records = this.#records!;
    records.settings = this.#settings;
    while (!records.isInspected && clock.monotonicMs() < deadlineMs && this.#ended === undefined) {
      if (!(await this.#serialize(() => this.#inspect('inspectAgain')))) break;
      await this.#sleeper.sleep(1);
    }
    // A record whose dead letter is just being written would be counted here and in the dead-letter topic.
    for (let waits = 0; waits < 10 && records.status.dead > 0 && !this.pausedDeadLetters; waits++) {
      await this.#sleeper.sleep(10);
    }
    const hasPausedDeadLetters = this.pausedDeadLetters !== undefined;
    return this.ended ?? { ok: true, records, settings: this.#groupSettings, hasPausedDeadLetters };
  }

  async progress(): Promise<RecordProgress | Failure> {
    const checked = this.#loaded.then(
      (failed) => failed ?? (this.#members.size > 0 ? undefined : this.#store.check()),
    );
    const failed = await this.#store.inTime(checked);
    if (failed !== undefined || this.#ended !== undefined) return failed ?? this.#ended!;
    const records = this.#records!;
    records.settings = this.#settings;
    if (records.needsPriorities) await this.#serialize(() => this.#reader.lookAhead(records));
    return records;
  }

  /** See `RecordCancellations.cancel`. */
  async cancel(
    offset: number,
    store: StoreCancellation,
    keepsLocked = false,
  ): Promise<CancelOutcome | Failure> {
    const progress = await this.progress();
    return isFailure(progress) ? progress : this.#cancellations!.cancel(offset, store, keepsLocked);
  }

  /** See `RecordCancellations.notify`. */
  sendCancellations(member: string): void {
    this.#cancellations?.notify(member);
  }

  /** See `SharePartition.overflow`. The state must be loaded. */
  async overflow(endOffset: number): Promise<number> {
    const records = this.#records!;
    records.settings = this.#settings;
    await this.#serialize(() => this.#reader.inspectTo(endOffset, records));
    const count = records.overflow(endOffset);
    this.#changed();
    return count;
  }

  /** The member has not received these records. */
  takeBack(member: string, acquired: readonly AcquiredRange[]): void {
    this.#records?.takeBack(member, acquired);
    this.#throttle.takenBack(acquired);
    this.#unlocked();
  }

  /** The member has gone. Others get its records at once. Deliveries that are still being stored do not count. */
  memberGone(member: string, departure: MemberLeaveReason): void {
    this.#members.delete(member);
    for (const [delivery, receiver] of this.#unconfirmed) {
      if (receiver !== member) continue;
      this.#unconfirmed.delete(delivery);
      this.#records!.takeBack(member, delivery.acquired);
      this.#throttle.takenBack(delivery.acquired);
    }
    this.#records?.memberGone(member, departure);
    this.#unlocked();
  }

  /** Whether `deliver` can return something: records or an error. Also true if the state has to be loaded or checked for this member. */
  hasUpdates(member: string): boolean {
    return this.#ended !== undefined || !this.#members.has(member) || this.#canDeliver;
  }

  /** Call this when the settings of the group may have changed. */
  settingsChanged(): void {
    const { id, settings, eventLogs } = this.#options;
    if (eventLogs.logOf(id.groupId) !== this.#store.eventLogId) this.end(RELOADING);
    if (this.#ended !== undefined) return;
    settings.invalidate();
    this.#throttle.settingsChanged();
    if (this.#records !== undefined) this.#slots.update();
    // A higher limit may allow a delivery.
    if (this.#waiting.size > 0 && settings.current !== this.#wokenFor) {
      this.#wokenFor = settings.current;
      if (this.#records !== undefined) this.#records.settings = this.#settings;
      this.#available();
    }
  }

  get #canDeliver(): boolean {
    return this.#throttle.isOpen && this.#hasRecords && this.#slots.isOpen;
  }

  get #hasRecords(): boolean {
    const records = this.#records;
    if (records === undefined) return false;
    if (this.#hasNewRules) return true;
    return records.hasWorkBefore(this.#reader.endOffset) && this.#reader.canRead(records.nextOffset);
  }

  /** The group may get other records now. */
  get #hasNewRules(): boolean {
    return this.#records!.settings.inspection !== this.#groupSettings.rules?.inspection;
  }

  /** Calls `listener` once, when records may have become available and no earlier one takes them. Returns a function that removes it. */
  onAvailable(listener: () => void): () => void {
    this.#waiting.add(listener);
    return () => this.#waiting.delete(listener);
  }

  /** Notifies the next waiting member if there are records to deliver. */
  wakeNext(): void {
    if (this.#throttle.hasPermits && !this.#hasRecords) this.#throttle.returnPermits();
    if (this.#slots.hasReusableSlots && !this.#hasRecords) this.#slots.endReuse();
    const [next] = this.#waiting;
    if (next === undefined || (this.#ended === undefined && !this.#canDeliver)) return;
    this.#waiting.delete(next);
    next();
  }

  onHighWatermark(): void {
    if (!this.#reader.isCommitted) this.#available();
  }

  onLastStableOffset(): void {
    if (this.#reader.isCommitted) this.#available();
  }

  /** Records were deleted, or the leadership changes. */
  onInvalidated(): void {
    this.#records?.logStartMoved(this.#options.partition.log.logStartOffset);
    this.#available();
  }

  /** Called when this broker does not lead the partition any more, when the state was replaced, or on shutdown. */
  end(why: Failure): void {
    if (this.#ended !== undefined) return;
    this.#ended = why;
    this.#options.partition.unwatch(this);
    this.#sleeper.close();
    this.#timer.cancel();
    this.#reactivation?.cancel();
    this.#throttle.close();
    this.#slots.close({ isDeleted: why.error === 'RESOURCE_NOT_FOUND' });
    this.#store.close(why);
    while (this.#waiting.size > 0) this.wakeNext();
    this.#options.onEnd();
  }

  get #time(): ShardTime {
    const { clock } = this.#options;
    return { nowMs: clock.monotonicMs(), timestampMs: clock.wallMs() };
  }

  get #groupSettings(): ShareGroupSettings {
    const settings = this.#options.settings.current;
    return this.#records?.needsPriorities === true ? withPriorities(settings) : settings;
  }

  get #settings(): SharePartitionSettings {
    const settings = this.#groupSettings;
    const hasDeadLetters = this.#deadLetterTopic !== undefined;
    const { inspection, hasPolicies = false } = settings.rules ?? {};
    const usual = { hasDeadLetters, inspection, hasPolicies, ...settings };
    return this.#options.isMemoryLow() ? { ...usual, ...LOW_MEMORY_LIMITS.limits } : usual;
  }

  /** Dead letters in the partition itself would be delivered again, without end. */
  get #deadLetterTopic(): TopicName | undefined {
    const { deadLetterTopic } = this.#options.settings.current;
    return deadLetterTopic === this.#options.partition.topic ? undefined : deadLetterTopic;
  }

  async #load(): Promise<Failure | undefined> {
    const { id, partition, deadLetters, onFatal } = this.#options;
    const records = await this.#store.load();
    if (isFailure(records)) this.end(records);
    if (isFailure(records) || this.#ended !== undefined) return this.#ended;
    this.#records = records;
    this.#deadLetters = new PendingDeadLetters({
      records,
      origin: { groupId: id.groupId, partition },
      sleeper: this.#sleeper,
      writer: deadLetters,
      onFatal,
      topic: () => this.#deadLetterTopic,
      stored: () => this.#store.stored(),
      clock: this.#options.clock,
      onError: this.#options.onError,
    });
    this.#cancellations = new RecordCancellations({
      ...this.#options,
      records,
      store: this.#store,
      serialize: (work) => this.#serialize(work),
      ended: () => this.#ended,
      onChange: () => this.#changed(),
    });
    partition.watch(this);
    this.#changed();
    return undefined;
  }

  /** Fails unless the state is loaded and has not been replaced since. */
  #checkState(): Promise<Failure | undefined> {
    return this.#store.inTime(this.#loaded.then((failed) => failed ?? this.#store.check()));
  }

  async #ready(member: string, endsFormerLocks: boolean): Promise<Failure | undefined> {
    this.#usedAtMs = this.#options.clock.monotonicMs();
    if (!this.#members.has(member)) {
      const failed = await this.#checkState();
      if (failed !== undefined) return failed;
      if (endsFormerLocks && !this.#members.has(member)) this.memberGone(member, 'closed');
      this.#members.add(member);
    }
    const failed = this.#ended;
    if (failed === undefined) this.#records!.settings = this.#settings;
    return failed;
  }

  /** A new leader may not have inspected the records that members hold. */
  async #readPolicies(offsets: readonly number[]): Promise<Failure | undefined> {
    const found = await readJobPolicies(this.#options, offsets);
    if (isFailure(found)) return found;
    this.#records!.policiesFound(offsets, found, this.#time);
    return undefined;
  }

  #serialize<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(read);
    this.#queueTail = result;
    return result;
  }

  /** Returns false if there is nothing to inspect at the moment. */
  async #inspect(step: 'inspectInBackground' | 'inspectAgain'): Promise<boolean> {
    const records = this.#records!;
    records.settings = this.#settings;
    const before = records.inspectFrom;
    await this.#reader[step](records);
    if (records.inspectFrom === before) return false;
    records.tick(this.#time);
    this.#unlocked();
    return true;
  }

  async #read(member: string, acquireOptions: AcquireOptions): Promise<AcquiredBatches | Failure> {
    const { clock } = this.#options;
    const records = this.#records;
    invariant(records !== undefined, 'the state is loaded');
    const endMs = clock.monotonicMs() + READ_MS;
    let inspected = await this.#reader.lookAhead(records, acquireOptions.meter, acquireOptions.maxBytes);
    while (this.#ended === undefined) {
      const firstOffset = records.nextOffset;
      if (!this.#reader.canRead(firstOffset)) return NOTHING;
      const wantedCount = acquireOptions.maxRecords * (1 + this.#waiting.size);
      const maxCount = this.#reader.endOffset - records.startOffset;
      // Slots come first, because a permit counts against the rate limit while it waits.
      if (!this.#throttle.isOpen || !this.#slots.admit(Math.min(wantedCount, maxCount))) return NOTHING;
      if (!this.#throttle.admit(Math.min(wantedCount, this.#slots.freeCount), maxCount)) return NOTHING;
      // Without a backlog, looking ahead has just read the records to deliver.
      const isRead = inspected?.firstOffset === firstOffset && !this.#hasNewRules;
      const found = isRead ? inspected : await this.#readAt(firstOffset, acquireOptions);
      inspected = undefined;
      // The records were deleted while they were read.
      if (isFailure(found) && records.startOffset > firstOffset) continue;
      if (found === undefined || isFailure(found)) return found ?? NOTHING;
      const { batches } = found;
      const read = this.#slots.limited({ ...found, ...acquireOptions });
      const time = this.#time;
      const acquired = records.acquire(member, this.#throttle.limited(read), time);
      this.#throttle.acquired(acquired);
      this.#timer.setAt(records.nextDeadlineMs);
      this.#deadLetters?.start();
      if (acquired.length > 0) {
        const { parts, offsetCount } = acquiredBatchBytes(batches, acquired);
        invariant(
          parts.length > 0 && acquired.at(-1)!.lastOffset <= batches.at(-1)!.lastOffset,
          'a member locks only records that were read for it',
        );
        this.#reader.delivered(found, acquired, acquireOptions.maxRecords);
        const sizeBytes = totalByteLength(parts);
        const delivery = { acquired, parts, sizeBytes, offsetCount, lockedAtMs: time.nowMs };
        this.#unconfirmed.set(delivery, member);
        return delivery;
      }
      // The next leader continues here. No response depends on it.
      if (records.settings.inspection !== undefined) void this.#store.stored();
      // There may be records behind control batches, or behind records that the filter passed over.
      if (records.nextOffset === firstOffset) return NOTHING;
      if (clock.monotonicMs() >= endMs || (acquireOptions.meter?.waitMs ?? 0) > 0) {
        // The request continues if it has time and quota left.
        this.availabilities += 1;
        return NOTHING;
      }
    }
    return this.#ended;
  }

  /** Reads and inspects records for a delivery. Undefined while they are being downloaded. */
  async #readAt(firstOffset: number, acquireOptions: AcquireOptions): Promise<LogRead | Failure | undefined> {
    const records = this.#records!;
    const outcome = await this.#reader.tryRead(firstOffset, this.#reader.bytesFor(acquireOptions));
    records.logStartMoved(this.partition.log.logStartOffset);
    if (outcome.failure !== undefined || outcome.download !== undefined) return outcome.failure;
    // The group may have got its first binding since the request began, before these records were written.
    if (this.#hasNewRules) records.settings = this.#settings;
    const batches = deliverableBatches(
      outcome,
      acquireOptions.withMarkers && this.#groupSettings.rules === undefined && !this.needsGrants,
    );
    const read = { firstOffset, endOffset: outcome.nextOffset, batches };
    await this.#reader.inspect(records, read, acquireOptions.meter);
    return read;
  }

  /** No response depends on this, but without it, the next leader would keep the locks. */
  #unlocked(mayLinger = false): void {
    this.#changed();
    if (this.#records !== undefined) void this.#store.stored(mayLinger);
  }

  /** After every change: sets the next deadline, and wakes a member if it can get records. */
  #changed(): void {
    if (this.#records === undefined || this.#ended !== undefined) return;
    this.#timer.setAt(this.#records.nextDeadlineMs);
    this.#slots.update();
    this.#available();
    this.#deadLetters?.start();
  }

  #activateLater(): void {
    if (!this.#isActivated || this.#ended !== undefined) return;
    this.#reactivation ??= this.#options.clock.setTimer(REACTIVATION_MS, () => {
      this.#reactivation = undefined;
      this.activate().catch(this.#options.onFatal);
    });
  }

  #available(): void {
    this.#activateLater();
    this.availabilities += 1;
    this.wakeNext();
    if (this.isStalled) this.#logStall(this.#records!.status);
  }
}
