// Turns fetched batches into the messages of ReadRecords and ConsumeRecords, in one synchronous pass.
//
// Contract: the records of a partition are sent in order, and a gap is reported before the records after it.
// Partitions take turns, and share each message equally.

import { DataMemory, longWork } from '@tidemark/api';
import type { LongWork } from '@tidemark/async';
import { Fetcher, newConsumerMetrics } from '@tidemark/client/internal';
import { DeadlineTimer, type TidemarkError } from '@tidemark/core';
import { ReceivedRecordsWriter, receivedRecordBytes } from '@tidemark/grpc';
import type { RecordGap } from '@tidemark/messages';
import type { RecordCursor } from '@tidemark/record';
import { FetchWindow } from './fetch-window.ts';
import { oversizedError, type MessageLimit } from './message-limit.ts';
import { PartitionFeed } from './partition-feed.ts';
import { ReadAhead } from './read-ahead.ts';
import { READ_SETTINGS, type PartitionPosition, type ReadingClient } from './reading-client.ts';
import { MESSAGE_BYTES, type RecordOutbox } from './record-outbox.ts';

export interface Room {
  readonly records: number;
  /** The number of bytes that may be sent. The limit is soft: the last record may exceed it. */
  readonly bytes: number;
}

/**
 * The callbacks through which a `RecordFeed` does flow control and reports events. ReadRecords and
 * ConsumeRecords each have an implementation.
 */
export interface RecordSink {
  /** The number of bytes to leave free in each message for the resume token. */
  readonly tokenBytes: number;
  /** Returns how many records and bytes may be sent to the client now. */
  room(): Room;
  /** Returns the delivery ID of a record that is about to be sent, or undefined to leave the record out. */
  deliver(partition: PartitionFeed, record: RecordCursor, bytes: number): Uint8Array | undefined;
  token?(): Uint8Array;
  onGap(gap: RecordGap, partition: PartitionFeed): void;
  /** Called when the feed has sent everything that it can send for now. */
  onIdle(): void;
  /**
   * Called after the feed has closed itself because it cannot continue, for example at an oversized record or
   * after a fatal fetch error.
   */
  onBlocked(error: TidemarkError): void;
}

export interface FeedOptions extends MessageLimit {
  /**
   * The consumer's group, if any. Leaders then send only the records that match the group's bindings and
   * filter.
   */
  readonly groupId?: string;
  readonly stopsAtEnd: boolean;
}

/**
 * The message size for a stream with a large fetch window. Sending fewer, larger messages saves a fifth of
 * the CPU time when a client replays a backlog.
 */
const LARGE_MESSAGE_BYTES = 4 * MESSAGE_BYTES;
/**
 * Limit on the total size of a stream's decompressed batches that are not fully sent. At this limit, no
 * further batch is decompressed.
 */
const MAX_OPEN_BYTES = 1024 * 1024;
/**
 * How often a stream that holds fetched records checks whether other streams are waiting for memory. This
 * bounds how long a slow client can block that memory.
 */
const IDLE_HOLD_MS = 500;
/**
 * How long a stream may keep memory that it had to wait for (its turn). The time must exceed the duration of
 * a fetch on a busy node, or competing streams would keep fetching and discarding without sending anything.
 */
const TURN_MS = 3_000;

/**
 * A run looks at every partition, and every partition can wake the feed. So a feed with more partitions than
 * this runs only once in each turn of the event loop.
 */
const MAX_EAGER_PARTITIONS = 64;

/** A message is written without a pause, so it has at most this many records. */
const MAX_MESSAGE_RECORDS = 8_192;

export class RecordFeed {
  readonly #client: ReadingClient;
  readonly #outbox: RecordOutbox;
  readonly #sink: RecordSink;
  readonly #options: FeedOptions;
  readonly #metrics = newConsumerMetrics();
  readonly #fetcher: Fetcher;
  readonly #readAhead: ReadAhead;
  readonly #window = new FetchWindow();
  readonly #timer: DeadlineTimer;
  readonly #work: LongWork;
  /** The partitions in round-robin order. The first partition is served next, and then moves to the end. */
  readonly #partitions = new Set<PartitionFeed>();
  #openBytes = 0;
  /**
   * The memory that the stream must reserve before it fetches again, after it had to discard records. The
   * value is 0 while fetching is not paused.
   */
  #neededBytes = 0;
  /**
   * The end of this stream's turn. After waiting for memory, the stream keeps its whole reservation until
   * this time even if other streams are waiting, unless it has nothing to send.
   */
  #turnEndsMs = -Infinity;
  #oversized: TidemarkError | undefined;
  /** The feed sends nothing until the scheduler gives it its next turn. */
  #awaitsScheduler = false;
  #isScheduled = false;
  #awaitsRound = false;
  #isClosed = false;

  constructor(client: ReadingClient, outbox: RecordOutbox, sink: RecordSink, options: FeedOptions) {
    const { groupId } = options;
    const wake = (): void => this.wake();
    this.#client = client;
    this.#outbox = outbox;
    this.#sink = sink;
    this.#options = options;
    this.#readAhead = new ReadAhead(new DataMemory(client.context.memoryShares, client.stream, 'read'));
    this.#timer = new DeadlineTimer(client.context.clock, wake);
    this.#work = longWork(client.context, client.caller);
    this.#fetcher = new Fetcher({
      ...client.wiring,
      settings: READ_SETTINGS,
      calls: client.leaders,
      metrics: this.#metrics,
      filter: groupId === undefined ? undefined : { groupId },
      onUpdate: () => this.#onFetched(),
      onTruncation: wake,
      onDeletion: wake,
      onStall: (error) => outbox.warn(error),
    });
    outbox.onRoom = wake;
    outbox.onTaken = () => this.#shrinkReservation();
  }

  get partitions(): ReadonlySet<PartitionFeed> {
    return this.#partitions;
  }

  get isCaughtUp(): boolean {
    for (const partition of this.#partitions) if (!partition.isCaughtUp) return false;
    return true;
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if there is no memory for another partition. */
  add(position: PartitionPosition): PartitionFeed {
    this.#client.chargePartitions(this.#partitions.size + 1);
    const partition = new PartitionFeed(this.#fetcher, position, this.#neededBytes > 0);
    this.#partitions.add(partition);
    this.wake();
    return partition;
  }

  remove(partition: PartitionFeed): void {
    if (this.#partitions.delete(partition)) partition.close();
    this.#client.chargePartitions(this.#partitions.size);
    this.wake();
  }

  /**
   * Looks up the end offsets at which the client counts as caught up. Call this method again after a leader
   * election, which may have shortened a log.
   */
  findEnds(): void {
    const client = this.#client;
    const attempt = async (): Promise<void> => {
      const behind = [...this.#partitions].filter(({ isCaughtUp }) => !isCaughtUp);
      const ends = await client.lookUp(behind, 'end');
      for (const [at, partition] of behind.entries()) partition.limitEnd(ends[at]!.offset);
      this.wake();
    };
    void client.supervise(client.retryUntilClosed(attempt, (error) => this.#outbox.warn(error)));
  }

  /** Soon sends as many records as possible. Repeated calls are coalesced. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    if (this.#partitions.size <= MAX_EAGER_PARTITIONS) queueMicrotask(this.#onWake);
    else this.#client.context.clock.setTimer(0, this.#onWake);
  }

  readonly #onWake = (): void => {
    this.#isScheduled = false;
    try {
      if (!this.#isClosed) this.#run();
    } catch (thrown) {
      this.#client.fail(thrown);
    }
  };

  /**
   * Tells the feed that the client may be able to take more records. Records that were waiting for the client
   * are sent at once. Newly fetched records still wait for their send round (see `SendRounds`).
   */
  onRoom(): void {
    if (!this.#awaitsRound || this.#openBytes > 0) this.wake();
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.#partitions) partition.close();
    this.#fetcher.close();
    this.#timer.cancel();
    this.#readAhead.close();
  }

  get #heldBytes(): number {
    return this.#metrics.prefetchedBytes + this.#openBytes;
  }

  #onFetched(): void {
    if (this.#isClosed) return;
    // If no memory is free for the fetched records, run the feed right away so that it discards
    // them.
    if (!this.#readAhead.cover(this.#heldBytes)) this.wake();
    const { rounds } = this.#client.context.gateway;
    if (!this.#awaitsRound) rounds.add(this.#onRound);
    this.#awaitsRound = true;
    if (this.#heldBytes >= MESSAGE_BYTES / 2) rounds.expedite(this.#onRound);
  }

  readonly #onRound = (): void => {
    this.#awaitsRound = false;
    this.wake();
  };

  #run(): void {
    for (let ready = this.#findReady(); ready.length > 0; ready = this.#findReady()) {
      const room = this.#room();
      if (room === undefined) break;
      this.#sendRecords(ready, room);
    }
    const error = this.#oversized ?? this.#fetcher.nextError();
    if (error === undefined) {
      this.#adjustWindow();
      this.#settleMemory();
      this.#sink.onIdle();
    } else {
      this.close();
      this.#sink.onBlocked(error);
    }
  }

  #room(): Room | undefined {
    if (this.#outbox.isFull || this.#oversized !== undefined || this.#awaitsScheduler) return undefined;
    const { records, bytes } = this.#sink.room();
    return records > 0 && bytes > 0 ? { records: Math.min(records, MAX_MESSAGE_RECORDS), bytes } : undefined;
  }

  /** Reports gaps, and returns the partitions that have a record for the client. */
  #findReady(): readonly PartitionFeed[] {
    const ready: PartitionFeed[] = [];
    this.#openBytes = 0;
    for (const { openBytes } of this.#partitions) this.#openBytes += openBytes;
    if (!this.#readAhead.cover(this.#heldBytes)) this.#discard();
    for (const partition of this.#partitions) {
      // Skip a partition whose topic was deleted, because the fetcher would otherwise continue in a new topic
      // with the same name. The sink is about to remove the partition.
      if (this.#client.wiring.metadata.topic(partition.topic)?.id !== partition.topicId) continue;
      const gap = partition.takeGap();
      if (gap !== undefined) this.#sink.onGap(gap, partition);
      if (gap?.reason === 'GAP_REASON_TRUNCATED') this.findEnds();
      if (this.#peek(partition) !== undefined) ready.push(partition);
    }
    return this.#neededBytes > 0 ? [] : ready;
  }

  #peek(partition: PartitionFeed): RecordCursor | undefined {
    if (partition.record === undefined && this.#openBytes < MAX_OPEN_BYTES) {
      partition.open(this.#client.context.codecs);
      this.#openBytes += partition.openBytes;
      if (!this.#readAhead.cover(this.#heldBytes)) this.#discard();
    }
    if (this.#options.stopsAtEnd && (partition.record?.offset ?? partition.offset) >= partition.endOffset)
      this.remove(partition);
    return partition.record;
  }

  #sendRecords(ready: readonly PartitionFeed[], room: Room): void {
    const bytes = Math.min(room.bytes, this.#window.isLarge ? LARGE_MESSAGE_BYTES : MESSAGE_BYTES);
    const share = { records: Math.ceil(room.records / ready.length), bytes: bytes / ready.length };
    const writer = new ReceivedRecordsWriter();
    for (const partition of ready) {
      const records = Math.min(room.records, writer.count + share.records);
      const { contentBytes } = writer;
      const fits = this.#write(writer, partition, { records, bytes: writer.sizeBytes + share.bytes });
      this.#client.caller.connection?.addRead(partition.topic, writer.contentBytes - contentBytes);
      if (!fits) break;
      if (this.#partitions.delete(partition)) this.#partitions.add(partition);
      if (writer.count >= room.records || writer.sizeBytes >= bytes) break;
    }
    if (writer.count === 0) return;
    const encoded = writer.finish(this.#sink.token?.());
    this.#outbox.send({ encoded }, encoded.byteLength);
    this.#window.onSent(encoded.byteLength, this.#client.context.clock.monotonicMs());
    const turn = this.#work.step(writer.count);
    if (turn === undefined) return;
    this.#awaitsScheduler = true;
    void turn.then(() => {
      this.#awaitsScheduler = false;
      this.wake();
    });
  }

  /**
   * Adds records of one partition to the message until it reaches the record count or size in `upTo`. Returns
   * false if the next record would exceed the client's maximum message size.
   */
  #write(writer: ReceivedRecordsWriter, partition: PartitionFeed, upTo: Room): boolean {
    const { tokenBytes } = this.#sink;
    const maxBytes = this.#options.maxMessageBytes - tokenBytes;
    writer.usePartition(partition);
    while (writer.count < upTo.records && writer.sizeBytes < upTo.bytes) {
      const record = this.#peek(partition);
      if (record === undefined) break;
      const headers = record.headers();
      const bytes = receivedRecordBytes(partition.topic, record, headers);
      if (writer.count > 0 && writer.sizeBytes + bytes > maxBytes) return false;
      const isOversized = bytes > maxBytes;
      if (isOversized && !this.#options.omitOversized) {
        this.#oversized = oversizedError(partition, record.offset, bytes + tokenBytes, this.#options);
        return false;
      }
      const id = this.#sink.deliver(partition, record, isOversized ? 0 : bytes);
      if (id !== undefined && isOversized) writer.addOmitted(id, record, bytes + tokenBytes);
      else if (id !== undefined) writer.add(id, record, headers);
      const { openBytes } = partition;
      partition.advance(record);
      this.#openBytes -= openBytes - partition.openBytes;
    }
    return true;
  }

  #adjustWindow(): void {
    const { clock, gateway } = this.#client.context;
    const { memory } = this.#readAhead;
    const window = this.#window;
    const leaderCount = Math.min(this.#partitions.size, gateway.brokerCount());
    if (window.isLarge) {
      if (memory.isWanted || window.shouldShrink(leaderCount, clock.monotonicMs())) this.#discard();
    } else if (this.#awaitsLeader() && window.grow(leaderCount, memory.spareBytes, clock.monotonicMs())) {
      if (this.#readAhead.cover(window.reservedBytes)) this.#fetcher.setLimits(window.limits);
      else window.shrink();
    }
  }

  /**
   * Returns true if fetching is the bottleneck: all fetched records of some partition were sent, but the
   * leader has more.
   */
  #awaitsLeader(): boolean {
    if (this.#neededBytes > 0) return false;
    for (const { record, hasBacklog } of this.#partitions)
      if (record === undefined && hasBacklog) return true;
    return false;
  }

  /**
   * Adjusts the memory reservation after sending. Any records that are left are waiting for a slow client, so
   * they are discarded if other streams need the memory. A stream that has discarded its records queues for
   * memory again once its client can take more.
   */
  #settleMemory(): void {
    const { clock } = this.#client.context;
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#turnEndsMs && !this.#usesTurn()) this.#turnEndsMs = -Infinity;
    if (nowMs >= this.#turnEndsMs && this.#heldBytes > 0 && this.#readAhead.memory.isWanted) this.#discard();
    this.#shrinkReservation();
    if (nowMs < this.#turnEndsMs || this.#heldBytes > 0 || this.#window.isLarge)
      this.#timer.setAt(nowMs + IDLE_HOLD_MS);
    if (this.#neededBytes === 0 || this.#room() === undefined) return;
    const onGranted = (): void => {
      this.#neededBytes = 0;
      this.#turnEndsMs = clock.monotonicMs() + TURN_MS;
      this.#timer.setAt(this.#turnEndsMs);
      for (const partition of this.#partitions) partition.restart(false);
    };
    this.#readAhead.wait(this.#neededBytes, onGranted, (thrown) => this.#client.fail(thrown));
  }

  /**
   * Sent records stay in the reservation until the transport has accepted them. So a client that stops
   * reading holds memory of the readers' share, and loses its stream if other readers get none.
   */
  #shrinkReservation(): void {
    if (this.#client.context.clock.monotonicMs() < this.#turnEndsMs) return;
    this.#readAhead.shrinkTo(
      Math.max(this.#heldBytes, this.#window.reservedBytes) + this.#outbox.unsentBytes,
    );
  }

  #usesTurn(): boolean {
    const { records, bytes } = this.#sink.room();
    return records > 0 && bytes > 0 && [...this.#partitions].some(({ hasBacklog }) => hasBacklog);
  }

  /**
   * Drops all fetched records to free memory; they are fetched again later. A stream with a large fetch
   * window falls back to the small window. A stream that already used the small window pauses until it is
   * granted memory.
   */
  #discard(): void {
    if (this.#window.isLarge) {
      this.#window.shrink();
      this.#fetcher.setLimits(this.#window.limits);
    } else {
      // Ask for more memory than the stream holds now, because the responses of other leaders may not have
      // arrived yet.
      this.#neededBytes = Math.max(
        this.#readAhead.bytes,
        this.#heldBytes +
          Math.min(
            5 * this.#heldBytes,
            this.#client.context.gateway.brokerCount() * READ_SETTINGS.windowBytes,
          ),
      );
    }
    this.#turnEndsMs = -Infinity;
    this.#openBytes = 0;
    for (const partition of this.#partitions) partition.restart(this.#neededBytes > 0);
  }
}
