// Acts as a consumer group member on behalf of one ConsumeRecords stream.
//
// The member is static (KIP-345) and has a short session timeout. A resuming stream joins with the same
// instance ID and a new member ID, so the coordinator hands the partitions to the new stream and rejects all
// requests of the old stream.

import {
  consumerToken,
  MAX_RANGE_BYTES,
  ownerOf,
  type Delivery,
  type RecordIdWriter,
  type StoredPosition,
} from '@tidemark/api';
import { ScheduledClock, unlessAborted } from '@tidemark/async';
import {
  ConsumerMembership,
  consumerSettings,
  fixedSubscription,
  newMemberId,
  type CoordinatorCaller,
} from '@tidemark/client/internal';
import { DeadlineTimer, formatStreamMember, MAX_INT32, TidemarkError, type Clock } from '@tidemark/core';
import type { RecordAttempts, Trailer } from '@tidemark/grpc';
import { errorDetail, type RecordGap } from '@tidemark/messages';
import type { RecordCursor } from '@tidemark/record';
import { isRetriable, REQUEST_TIMEOUT_MS, RETRY_BACKOFF } from '../routed-calls.ts';
import { AttemptReports, type Report } from './attempt-reports.ts';
import type { ConsumerJoin, PausedPartitions } from './consumer-join.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import { GroupCalls } from './group-calls.ts';
import { GroupOffsets } from './group-offsets.ts';
import { OffsetCommitter } from './offset-committer.ts';
import { MAX_DELIVERY_BYTES, OpenDeliveries } from './open-deliveries.ts';
import { OwnedPartitions } from './owned-partitions.ts';
import type { PartitionFeed } from './partition-feed.ts';
import { PartitionShares } from './partition-shares.ts';
import { PartitionWatch } from './partition-watch.ts';
import { ProgressWatch } from './progress-watch.ts';
import type { ReadingClient } from './reading-client.ts';
import { NO_ROOM, RecordFeed, type RecordSink, type Room } from './record-feed.ts';
import type { RecordOutbox } from './record-outbox.ts';
import { RetryNotes } from './retry-notes.ts';
import { checkStartPartitions, partitionKey } from './start-position.ts';
import type { SubscribedTopics } from './subscribed-topics.ts';

/** Deliveries are charged in blocks of this size. The price of a consumer includes the first block. */
const BLOCK_BYTES = 8 * 1024;
/**
 * From this many uncommitted records on, as a multiple of `max_unacknowledged`, a commit does not wait for
 * its pause. A fast client always holds nearly a full window, so a value of 1 would make it commit back to
 * back.
 */
const URGENT_UNCOMMITTED = 1.6;

export interface GroupConsumerOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly join: ConsumerJoin;
  readonly topics: SubscribedTopics;
  /**
   * Called when the consumer cannot continue. The callback must make the member leave its group, and end the
   * stream with `error`.
   */
  readonly onExpelled: (error: TidemarkError) => void;
}

/**
 * Delay before committing a position that has advanced only over transaction markers and filtered records. No
 * acknowledgement would trigger that commit.
 */
const SKIPPED_COMMIT_MS = 1_000;
/**
 * The coordinator's rebalance timeout is effectively disabled, because the coordinator cannot see whether the
 * client is making progress. `ProgressWatch` and `RevocationDeadline` end the wait instead.
 */
const REBALANCE_TIMEOUT_MS = MAX_INT32;
/** A message has at most this many records, for each of which the consumer first reserves memory. */
const MESSAGE_RECORDS = 2_000;
const LEAVE_TIMEOUT_MS = 1_000;

/** Each consumer replaces the group ID with its own. */
const GROUP_SETTINGS = {
  ...consumerSettings({ 'group.id': 'gateway' }).group!,
  maxPollIntervalMs: REBALANCE_TIMEOUT_MS,
  requestTimeoutMs: REQUEST_TIMEOUT_MS,
  retryBackoff: RETRY_BACKOFF,
};

export class GroupConsumer implements RecordSink {
  /** The ID of a message takes the place of a token, and grows with its records. */
  readonly tokenBytes = MAX_RANGE_BYTES + 8;
  readonly groupId: string;
  readonly #options: GroupConsumerOptions;
  readonly #instanceId: string;
  readonly #feed: RecordFeed;
  readonly #deliveries: OpenDeliveries;
  readonly #shares: PartitionShares;
  /** The heap for uncommitted deliveries that is paid for. */
  #paidBytes = BLOCK_BYTES;
  readonly #partitions: OwnedPartitions;
  readonly #membership: ConsumerMembership;
  readonly #offsets: GroupOffsets;
  readonly #committer: OffsetCommitter;
  readonly #progress: ProgressWatch;
  readonly #partitionWatch: PartitionWatch | undefined;
  /** These exist if the client counts attempts. */
  readonly #notes: RetryNotes | undefined;
  readonly #reports: AttemptReports | undefined;
  readonly #commitTimer: DeadlineTimer;
  readonly #joining: Promise<void>;
  #onMember: (() => void) | undefined;
  /**
   * Removes this consumer from the broker's registry of consumers. The field is set when `joined` is sent, so
   * it also shows that the client was given a resume token.
   */
  #unregister: (() => void) | undefined;
  /** When the coordinator last confirmed the membership. */
  #confirmedMs: number;
  /** The send time that is recorded for all records of the message that is being built. */
  #sendingMs = 0;
  #blocked: TidemarkError | undefined;
  #lacksMemory = false;
  #isClosed = false;

  constructor(options: GroupConsumerOptions) {
    const { client, outbox, join } = options;
    const { context, caller } = client;
    const clock = new ScheduledClock(context.clock, context.scheduler, ownerOf(caller), 'urgent');
    const { groupId, processingTimeoutMs: timeoutMs } = join;
    const feed = new RecordFeed(client, outbox, this, { ...join, stopsAtEnd: false });
    const { listening } = client.context.publicCalls;
    const deliveries = new OpenDeliveries(listening, outbox, join);
    const calls = new GroupCalls(client, clock, groupId, (error) => this.#onCoordinatorError(error));
    this.groupId = groupId;
    this.#options = options;
    this.#instanceId = join.instanceId ?? newMemberId(client.calls.random);
    this.#confirmedMs = clock.monotonicMs();
    this.#feed = feed;
    this.#deliveries = deliveries;
    this.#shares = new PartitionShares(deliveries, join);
    const randomId = newMemberId(client.calls.random);
    const { ownerId = randomId, streamNumber, minRecords } = join;
    const commit = (): Promise<void> => this.#committer.commit();
    const refresh = (): Promise<void> => this.#committer.refresh();
    const notes = join.countsAttempts
      ? new RetryNotes({ client, ownerId, minRecords, commit, onReady: () => feed.wake() })
      : undefined;
    const onTimedOut = (ledger: DeliveryLedger, delayMs: number): void => this.#timeOut(ledger, delayMs);
    this.#notes = notes;
    this.#reports = notes && new AttemptReports({ client, outbox, deliveries, notes, onTimedOut });
    this.#partitions = new OwnedPartitions({
      client,
      outbox,
      feed,
      deliveries,
      processingTimeoutMs: timeoutMs,
      offsets: () => this.#offsets,
      notes,
      commit,
      decline: (at, delayMs) => this.#membership.decline(at, delayMs),
    });
    const memberId = formatStreamMember({ ownerId, streamNumber }, randomId.slice(0, 6));
    this.#membership = this.#createMembership(memberId, calls, clock);
    this.#offsets = new GroupOffsets(client, groupId, calls, this.#membership);
    this.#committer = new OffsetCommitter({
      client,
      outbox,
      deliveries,
      offsets: this.#offsets,
      notes,
      onStored: () => this.#onProgress(),
    });
    this.#commitTimer = new DeadlineTimer(clock, () => void this.#committer.commit());
    this.#progress = new ProgressWatch({
      clock: listening,
      timeoutMs,
      deliveries,
      refresh,
      onWarning: (error) => outbox.warn(error),
      onTimeout: options.onExpelled,
    });
    if (join.partitionTimeoutMs !== undefined)
      this.#partitionWatch = new PartitionWatch({
        clock: listening,
        timeoutMs: join.partitionTimeoutMs,
        deliveries,
        refresh,
        onTimeout: (ledger) => this.#onPartitionTimeout(ledger),
      });
    this.#joining = client.supervise(this.#join());
  }

  /** Notes the records of an earlier stream that the client is still working on. */
  addHeldDeliveries(ids: readonly Delivery[]): void {
    this.#deliveries.addHeld(ids);
  }

  /**
   * Marks records as processed and schedules an offset commit. Throws THROTTLING_QUOTA_EXCEEDED if there is
   * no memory to track the deliveries from an earlier stream.
   */
  acknowledge(ids: readonly Delivery[]): void {
    this.#deliveries.acknowledge(ids);
    const error = this.#payFor(this.#deliveries.totals.heapBytes);
    if (error !== undefined) throw error;
    if (ids.length > 0) this.#committer.onAcknowledged();
    this.#commitSoon();
    // The acknowledgements have freed room in the window, so send more records without waiting for the
    // commit.
    this.#feed.onRoom();
  }

  /** Takes back records of recalled partitions. */
  release(ids: readonly Delivery[]): void {
    for (const ledger of this.#deliveries.release(ids, (at) => this.#partitions.isRecalled(at)))
      this.#notes?.release(ledger, ledger.position.offset);
    this.#onProgress();
  }

  /** Requires `count_attempts`. Throws THROTTLING_QUOTA_EXCEEDED if too many reports have no response yet. */
  report(report: Report): void {
    this.#reports!.add(report);
  }

  /** Replaces the set of paused partitions. */
  pause(paused: PausedPartitions): void {
    this.#partitions.pause(paused);
  }

  /** Called when a CommitTransaction call has committed these offsets for the consumer. */
  onCommitted(positions: readonly StoredPosition[]): void {
    this.#deliveries.onStored(positions);
    this.#onProgress();
  }

  room(): Room {
    const { client } = this.#options;
    const { ledgers } = this.#deliveries;
    const nowMs = client.context.clock.monotonicMs();
    this.#sendingMs = client.context.publicCalls.listening.monotonicMs();
    this.#partitions.announce();
    if (this.#mayHaveExpired(nowMs) || ledgers.some(({ truncatedTo }) => truncatedTo !== undefined))
      return NO_ROOM;
    const { records, bytes } = this.#shares.room(this.#sendingMs);
    const { heapBytes } = this.#deliveries.totals;
    const wanted = Math.min(records, MESSAGE_RECORDS);
    this.#lacksMemory = wanted > 0 && this.#payFor(heapBytes + wanted * MAX_DELIVERY_BYTES) !== undefined;
    return {
      records: Math.min(wanted, Math.floor((this.#paidBytes - heapBytes) / MAX_DELIVERY_BYTES)),
      bytes,
    };
  }

  roomOf(partition: PartitionFeed, taken: Room): Room {
    const ledger = this.#deliveries.ledger(partition)!;
    return this.#notes?.admits(ledger, partition) === false ? NO_ROOM : this.#shares.roomOf(ledger, taken);
  }

  isStuck(partition: PartitionFeed): boolean {
    const ledger = this.#deliveries.ledger(partition)!;
    return this.#notes?.isDelayed(ledger) === true || this.#shares.isStuck(ledger, this.#sendingMs);
  }

  attemptsOf(partition: PartitionFeed, offset: number): RecordAttempts | undefined {
    return this.#notes?.attemptsOf(this.#deliveries.ledger(partition)!, offset);
  }

  get trailerBytes(): number {
    return this.#deliveries.messageIdBytes;
  }

  deliver(partition: PartitionFeed, record: RecordCursor, bytes: number): RecordIdWriter | undefined {
    this.#notes?.onDelivered(this.#deliveries.ledger(partition)!, record.offset);
    return this.#deliveries.deliver(partition, record, bytes, this.#sendingMs);
  }

  finishMessage(): Trailer {
    return { deliveryId: this.#deliveries.finishMessage() };
  }

  onGap(gap: RecordGap, partition: PartitionFeed): void {
    this.#partitions.announce();
    this.#options.outbox.send({ gap });
    if (gap.reason === 'GAP_REASON_TRUNCATED') {
      this.#deliveries.onTruncated(partition);
      this.#notes?.onTruncated(this.#deliveries.ledger(partition)!, partition.offset);
    } else this.#deliveries.onMoved(partition);
    void this.#committer.commit();
  }

  onSkipped(partition: PartitionFeed): void {
    this.#deliveries.onMoved(partition);
  }

  onIdle(): void {
    if (this.#shares.update(this.#options.client.context.publicCalls.listening.monotonicMs()))
      this.#feed.wake();
    this.#reports?.update();
    this.#partitions.update();
    this.#progress.update();
    this.#partitionWatch?.update();
    this.#payFor(this.#deliveries.totals.heapBytes);
    const due = this.#deliveries.ledgers.filter((ledger) => ledger.isDue);
    if (due.some(({ count }) => count > 0)) this.#commitSoon();
    else if (due.length > 0)
      this.#commitTimer.setAt(this.#options.client.context.clock.monotonicMs() + SKIPPED_COMMIT_MS);
  }

  /**
   * Handles an error that the feed cannot get past, such as a damaged batch. The stream fails only after
   * the records already sent are committed, so that the next stream begins exactly at the problem.
   */
  onBlocked(error: TidemarkError): void {
    this.#blocked = error;
    this.#options.outbox.warn(error);
    this.#onProgress();
  }

  /** Stops sending records, and resolves when the acknowledgements so far are stored. */
  async flush(): Promise<void> {
    this.#stopSending();
    this.#reports?.update();
    await this.#committer.commit();
  }

  /**
   * Commits the acknowledgements for records from an earlier stream. They can only be applied once the
   * partitions are assigned, so this method waits for the join if there are any.
   */
  async flushEarlier(): Promise<void> {
    if (this.#deliveries.earlier.size > 0) await this.#joining.then(() => this.#partitions.whenStarted());
    await this.#committer.commit();
  }

  /** Stores that the client leaves without a crash, so that its records use no attempt. */
  async handOver(): Promise<void> {
    this.#reports?.update();
    await this.#notes?.handOver();
  }

  /** Tells the client that other members get its partitions and unacknowledged records. */
  giveUp(): Promise<void> {
    return this.#partitions.lose();
  }

  /**
   * Stops the consumer. If `leaves` is false and the client is able to resume, the member stays in the group
   * and keeps its partitions until its session times out.
   */
  async close(leaves: boolean): Promise<void> {
    const canResume = this.#unregister !== undefined || this.#options.join.instanceId !== undefined;
    this.#isClosed = true;
    this.#stopSending();
    this.#commitTimer.cancel();
    this.#unregister?.();
    await this.#membership.close('the stream has ended', LEAVE_TIMEOUT_MS, leaves || !canResume);
  }

  #stopSending(): void {
    this.#feed.close();
    this.#progress.close();
    this.#partitionWatch?.close();
    this.#notes?.stop();
  }

  #timeOut(ledger: DeliveryLedger, delayMs: number): void {
    void this.#options.client.supervise(this.#partitions.timeOut(ledger, delayMs));
  }

  /** Unlike other warnings, this one is never dropped, because it is the only explanation of the loss. */
  #onPartitionTimeout(ledger: DeliveryLedger): void {
    const { client, outbox, join } = this.#options;
    const wallMs = client.clock.wallMs();
    const offset = ledger.oldestUnacknowledgedOffset!;
    const text =
      `the consumer has acknowledged nothing of ${partitionKey(ledger.position)} for ${join.partitionTimeoutMs!} ms while it had offset ${offset}, ` +
      'so it loses that partition; raise join.partition_timeout_ms if a record takes longer';
    outbox.send({ warning: errorDetail('REQUEST_TIMED_OUT', text) }, text.length);
    this.#notes?.change(ledger, (state) => state.end(offset, state.usedAttempts(offset) + 1, wallMs, 0));
    this.#timeOut(ledger, 0);
  }

  /** Sets the charge for the entries of uncommitted records. Returns the error if they do not fit. */
  #payFor(heapBytes: number): TidemarkError | undefined {
    const paidBytes = Math.max(1, Math.ceil(heapBytes / BLOCK_BYTES)) * BLOCK_BYTES;
    const error = this.#options.client.memory.tryResize('deliveries', paidBytes - BLOCK_BYTES);
    if (error === undefined) this.#paidBytes = paidBytes;
    return error;
  }

  /**
   * Returns true if no heartbeat was confirmed for a whole session timeout. The coordinator may then have
   * given the partitions to other members, so no more records may be sent.
   */
  #mayHaveExpired(nowMs: number): boolean {
    return nowMs >= this.#confirmedMs + this.#options.join.resumeTimeoutMs;
  }

  /**
   * Commits the acknowledged offsets. The usual pause between commits is skipped if a rebalance or the
   * delivery of further records is waiting for the commit.
   */
  #commitSoon(): void {
    const isFull =
      this.#lacksMemory ||
      this.#deliveries.totals.count >= URGENT_UNCOMMITTED * this.#options.join.maxRecords;
    if (isFull || this.#partitions.isRevoking) void this.#committer.commit();
    else this.#committer.commitUnlessBusy();
  }

  #onProgress(): void {
    if (this.#isClosed) return;
    this.#notes?.restore();
    if (this.#blocked === undefined) this.#feed.onRoom();
    else if (this.#deliveries.totals.count === 0) this.#options.onExpelled(this.#blocked);
    else this.onIdle();
  }

  /**
   * Tells the client why it gets no records. The stream stays open, because a coordinator that is missing,
   * loading or busy is no better on another broker. `PeerOutages` ends it if only this broker lacks contact.
   */
  #onCoordinatorError({ message }: TidemarkError): void {
    const { client, outbox } = this.#options;
    if (!this.#mayHaveExpired(client.clock.monotonicMs())) return;
    const text = `the coordinator of group ${this.groupId} accepts no heartbeats (${message}); the broker tries again`;
    outbox.warn(new TidemarkError('COORDINATOR_NOT_AVAILABLE', text));
  }

  async #join(): Promise<void> {
    const { client, outbox, join } = this.#options;
    const { start } = join;
    // As on a running stream, `start` does not apply to what has become of the topics of an earlier one.
    const topics = this.#options.topics.addNew();
    const partitions = () => topics.flatMap((topic) => client.partitions(topic));
    if (!join.resumes) checkStartPartitions(start, partitions());
    await unlessAborted(new Promise<void>((resolve) => (this.#onMember = resolve)), client.signal);
    const { memberId } = this.#membership.identity;
    const initialize = (): Promise<void> =>
      this.#offsets.initialize(partitions(), start).catch((thrown: unknown) => {
        // With the start position `earliest`, a retriable error can be ignored: a partition without a
        // committed offset begins at its earliest record anyway. So one unavailable partition does not delay
        // the join.
        if (start.kind !== 'earliest' || !isRetriable(thrown)) throw thrown;
      });
    const count = topics.reduce((sum, topic) => sum + client.partitionCount(topic), 0);
    await client.whileStarting(count, () =>
      client.retryUntilClosed(initialize, (error) => outbox.warn(error)),
    );
    if (this.#isClosed) return;
    this.#unregister = client.context.publicCalls.consumers.add(memberId, this);
    client.memory.accept();
    this.#sendToken(memberId);
    client.watchTopics(join.topics, () => this.#followTopics(memberId));
    this.#followTopics(memberId);
    this.#partitions.inherit();
  }

  /** The token follows the notices, so that a client which misses them gets them again when it resumes. */
  #followTopics(memberId: string): void {
    const { outbox, topics } = this.#options;
    if (topics.follow((topic) => outbox.send({ topicDeleted: { topic } }))) this.#sendToken(memberId);
    this.#partitions.followTopics();
  }

  #sendToken(memberId: string): void {
    const { client, outbox, topics, join } = this.#options;
    const { clusterId, self: brokerId } = client.context;
    const member = {
      groupId: this.groupId,
      instanceId: this.#instanceId,
      memberId,
      brokerId,
      topics: topics.known,
    };
    const resumeToken = consumerToken.encode(clusterId, member);
    outbox.send({ joined: { resumeToken, countsAttempts: join.countsAttempts } }, resumeToken.length);
  }

  #createMembership(memberId: string, calls: CoordinatorCaller, clock: Clock): ConsumerMembership {
    const { client, join } = this.#options;
    const { random } = client.calls;
    const identity = {
      groupId: this.groupId,
      instanceId: this.#instanceId,
      clientId: client.caller.clientId,
    };
    return new ConsumerMembership({
      settings: { ...GROUP_SETTINGS, ...identity },
      clock,
      random,
      calls,
      holder: this.#partitions,
      subscription: fixedSubscription(join.topics),
      hosted: {
        memberId,
        sessionTimeoutMs: join.resumeTimeoutMs,
        resumes: join.resumes,
        onHeartbeat: (assignment) => {
          if (this.#mayHaveExpired(clock.monotonicMs())) this.#feed.wake();
          this.#confirmedMs = clock.monotonicMs();
          if (assignment !== undefined) this.#partitions.onAssignment(assignment);
          this.#onMember?.();
        },
      },
      onEvent: () => undefined,
      onFailed: (error) => client.fail(isReplaced(error) ? this.#replacedError() : error),
    });
  }

  #replacedError(): TidemarkError {
    const text = `another stream has taken over member ${this.#instanceId} of group ${this.groupId}; stop working on the records of this one`;
    return new TidemarkError('FENCED_INSTANCE_ID', text);
  }
}

export const isReplaced = ({ error }: TidemarkError): boolean =>
  error === 'FENCED_INSTANCE_ID' || error === 'UNRELEASED_INSTANCE_ID';
