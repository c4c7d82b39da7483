// Turns fetched batches into the messages of ReadRecords and ConsumeRecords, in one synchronous pass.
//
// Contract: the records of a partition are sent in order, and a gap is reported before the records after it.
// Partitions take turns, and share each message equally, as far as the sink has room for each.

import { longWork } from '@tidemark/api';
import type { LongWork } from '@tidemark/async';
import { releaseBytes, type TidemarkError } from '@tidemark/core';
import {
  ATTEMPTS_BYTES,
  ReceivedRecordsWriter,
  receivedRecordBytes,
  type IdBytes,
  type RecordAttempts,
  type Trailer,
} from '@tidemark/grpc';
import { errorDetail, type RecordGap } from '@tidemark/messages';
import type { RecordCursor } from '@tidemark/record';
import type { PartitionFeed } from './partition-feed.ts';
import { maxTokenBytes } from './read-plan.ts';
import type { PartitionPosition, ReadingClient } from './reading-client.ts';
import { MESSAGE_BYTES, type RecordOutbox } from './record-outbox.ts';
import { StreamFetcher, type FetchListener } from './stream-fetcher.ts';

export interface Room {
  readonly records: number;
  /** The number of bytes that may be sent. The limit is soft: the last record may exceed it. */
  readonly bytes: number;
}

export const NO_ROOM: Room = { records: 0, bytes: 0 };
export const ANY_ROOM: Room = { records: Infinity, bytes: Infinity };

/**
 * The callbacks through which a `RecordFeed` does flow control and reports events. ReadRecords and
 * ConsumeRecords each have an implementation.
 */
export interface RecordSink {
  /** The number of bytes to leave free in each message for the resume token. */
  readonly tokenBytes: number;
  /** What the end of the current message has grown by, beyond `tokenBytes`. */
  readonly trailerBytes: number;
  /** Returns how many records and bytes may be sent to the client now. */
  room(): Room;
  /** Returns how much of the last `room` a partition may use, after the message has `taken` some of it. */
  roomOf?(partition: PartitionFeed, taken: Room): Room;
  /** Returns true if a partition without room is not expected to get any soon. */
  isStuck?(partition: PartitionFeed): boolean;
  /** Returns what is known of earlier attempts of a record, if anything. */
  attemptsOf?(partition: PartitionFeed, offset: number): RecordAttempts | undefined;
  /** Returns the delivery ID of a record that is about to be sent, or undefined to leave the record out. */
  deliver(partition: PartitionFeed, record: RecordCursor, bytes: number): IdBytes | undefined;
  /** Called after the last `deliver` of a message, even if that has no records. */
  finishMessage(): Trailer;
  onGap(gap: RecordGap, partition: PartitionFeed): void;
  /** The partition has advanced without a delivery, for example over a transaction marker. */
  onSkipped?(partition: PartitionFeed): void;
  /** Called when the feed has sent everything that it can send for now. */
  onIdle(): void;
  /** Called after the feed has closed itself because it cannot continue, for example at a damaged batch. */
  onBlocked(error: TidemarkError): void;
}

export interface FeedOptions {
  readonly maxMessageBytes: number;
  /**
   * The consumer's group, if any. Leaders then send only the records that match the group's bindings and
   * filter.
   */
  readonly groupId?: string;
  readonly stopsAtEnd: boolean;
}

/**
 * The message size for a fast stream. Sending fewer, larger messages saves a fifth of
 * the CPU time when a client replays a backlog.
 */
const LARGE_MESSAGE_BYTES = 4 * MESSAGE_BYTES;
/**
 * Limit on the total size of a stream's decompressed batches that are not fully sent. At this limit, no
 * further batch is decompressed.
 */
const MAX_OPEN_BYTES = 1024 * 1024;

/**
 * Each partition can wake the feed when it starts, and a consumer then announces it. So a feed with more
 * partitions than this runs only once in each turn of the event loop.
 */
const MAX_EAGER_PARTITIONS = 64;

/** A read from memory takes about as long as this many items of `LongWork`. */
const READ_ITEMS = 4;

/** A message is written without a pause, so it has at most this many records. */
const MAX_MESSAGE_RECORDS = 8_192;

const NO_HEADERS: ReturnType<RecordCursor['headers']> = [];

export class RecordFeed implements FetchListener {
  readonly #client: ReadingClient;
  readonly #outbox: RecordOutbox;
  readonly #sink: RecordSink;
  readonly #options: FeedOptions;
  readonly #fetcher: StreamFetcher;
  readonly #work: LongWork;
  readonly #partitions = new Set<PartitionFeed>();
  /** Includes all partitions that have not caught up. */
  readonly #behind = new Set<PartitionFeed>();
  /** The total size of the open batches that were decompressed. */
  #inflatedBytes = 0;
  /** The size of the current message as the sink counts it, which is more than its encoding takes. */
  #deliveredBytes = 0;
  /** The feed does nothing until the scheduler gives it its next turn. */
  #awaitsScheduler = false;
  #isScheduled = false;
  #awaitsRound = false;
  #isClosed = false;

  constructor(client: ReadingClient, outbox: RecordOutbox, sink: RecordSink, options: FeedOptions) {
    this.#client = client;
    this.#outbox = outbox;
    this.#sink = sink;
    this.#options = options;
    this.#fetcher = new StreamFetcher(client, this, options.groupId);
    this.#work = longWork(client.context, client.caller);
    outbox.onRoom = () => this.wake();
    outbox.onTaken = () => this.#releaseMemory();
  }

  get partitions(): ReadonlySet<PartitionFeed> {
    return this.#partitions;
  }

  get isCaughtUp(): boolean {
    for (const partition of this.#behind) {
      if (!partition.isCaughtUp) return false;
      this.#behind.delete(partition);
    }
    return true;
  }

  /**
   * Adds a partition, of which the sink hears nothing before `begin`. Throws THROTTLING_QUOTA_EXCEEDED if
   * there is no memory for it.
   */
  add(position: PartitionPosition, endOffset?: number): PartitionFeed {
    this.#client.chargePartitions(this.#partitions.size + 1);
    const partition = this.#fetcher.add(position);
    partition.endOffset = endOffset;
    this.#partitions.add(partition);
    if (!partition.isCaughtUp) this.#behind.add(partition);
    if (this.#isClosed) this.remove(partition);
    return partition;
  }

  begin(partition: PartitionFeed): void {
    this.#fetcher.begin(partition);
    this.wake();
  }

  remove(partition: PartitionFeed): void {
    if (this.#partitions.delete(partition) && !partition.isClosed) this.#fetcher.remove(partition);
    this.#behind.delete(partition);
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
      const behind = [...this.#behind].filter(({ isCaughtUp }) => !isCaughtUp);
      const ends = await client.whileStarting(behind.length, () => client.lookUp(behind, 'end'));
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
      // This ends the stream before it sends a record that the caller may no longer read.
      if (!this.#isClosed) this.#client.followMetadata();
      if (!this.#isClosed) this.#run();
    } catch (thrown) {
      this.#client.fail(thrown);
    }
  };

  /**
   * Tells the feed that the client may be able to take more records. Records that were waiting for the client
   * are sent at once. New records still wait for their send round (see `SendRounds`).
   */
  onRoom(): void {
    if (!this.#awaitsRound || this.#fetcher.fetched.size > 0) this.wake();
  }

  onFetched(isUrgent: boolean): void {
    const { rounds } = this.#client.context.gateway;
    if (!this.#awaitsRound) rounds.add(this.#onRound);
    this.#awaitsRound = true;
    if (isUrgent) rounds.expedite(this.#onRound);
  }

  readonly #onRound = (): void => {
    this.#awaitsRound = false;
    this.wake();
  };

  onGap(gap: Required<RecordGap>, partition: PartitionFeed): void {
    this.#sink.onGap(gap, partition);
    if (gap.reason === 'GAP_REASON_TRUNCATED') {
      this.#behind.add(partition);
      this.findEnds();
    } else this.#removeIfFinished(partition);
  }

  onStall(error: TidemarkError): void {
    this.#outbox.warn(error);
  }

  /** The partitions keep their positions. */
  close(): void {
    this.#isClosed = true;
    for (const partition of this.#partitions) if (!partition.isClosed) this.#fetcher.remove(partition);
    this.#releaseMemory();
    this.#fetcher.close();
    this.#outbox.abandonFrames();
  }

  #run(): void {
    const fetcher = this.#fetcher;
    while (!this.#awaitsScheduler) {
      fetcher.awaitsClient &&= this.#room() === undefined;
      this.#unpark();
      const readCount = fetcher.fetch();
      const heldCount = fetcher.fetched.size;
      const ready = this.#findReady();
      const room = ready.length === 0 ? undefined : this.#room();
      const welcome = room === undefined ? [] : ready.filter((each) => this.#hasRoom(each));
      if (room !== undefined && welcome.length === 0) this.#park(ready);
      if (welcome.length === 0 && readCount === 0 && fetcher.fetched.size === heldCount) break;
      this.#step(READ_ITEMS * readCount + (welcome.length === 0 ? 0 : this.#sendRecords(welcome, room!)));
    }
    const { error } = fetcher;
    if (error === undefined) {
      fetcher.settle();
      this.#releaseMemory();
      this.#sink.onIdle();
    } else {
      this.close();
      this.#sink.onBlocked(error);
    }
  }

  #step(itemCount: number): void {
    const turn = this.#work.step(itemCount);
    if (turn === undefined) return;
    this.#awaitsScheduler = true;
    void turn.then(() => {
      this.#awaitsScheduler = false;
      this.wake();
    });
  }

  #room(): Room | undefined {
    if (this.#outbox.isFull) return undefined;
    const { records, bytes } = this.#sink.room();
    return records > 0 && bytes > 0 ? { records: Math.min(records, MAX_MESSAGE_RECORDS), bytes } : undefined;
  }

  #hasRoom(partition: PartitionFeed): boolean {
    return (this.#sink.roomOf?.(partition, NO_ROOM) ?? ANY_ROOM).records > 0;
  }

  /** The batches of stuck partitions would otherwise keep the others from being fetched or decompressed. */
  #park(refused: readonly PartitionFeed[]): void {
    const fetcher = this.#fetcher;
    if (!fetcher.isCrowded && refused.length === fetcher.fetched.size) return;
    for (const partition of refused) if (this.#sink.isStuck?.(partition) === true) fetcher.park(partition);
  }

  #unpark(): void {
    const { parked } = this.#fetcher;
    if (parked === undefined || this.#room() === undefined) return;
    for (const partition of parked) if (this.#hasRoom(partition)) this.#fetcher.unpark(partition);
  }

  /** Returns the partitions that have a record for the client. */
  #findReady(): readonly PartitionFeed[] {
    const { fetched } = this.#fetcher;
    const ready: PartitionFeed[] = [];
    this.#inflatedBytes = 0;
    for (const { record, batches } of fetched)
      if (record !== undefined) this.#inflatedBytes += batches!.inflatedBytes;
    for (const partition of fetched) if (this.#peek(partition) !== undefined) ready.push(partition);
    return ready;
  }

  #peek(partition: PartitionFeed): RecordCursor | undefined {
    if (partition.record === undefined && this.#inflatedBytes < MAX_OPEN_BYTES) {
      const { offset } = partition;
      this.#fetcher.open(partition);
      this.#inflatedBytes += partition.batches?.inflatedBytes ?? 0;
      if (partition.offset !== offset) this.#sink.onSkipped?.(partition);
    }
    this.#removeIfFinished(partition);
    return partition.record;
  }

  #removeIfFinished(partition: PartitionFeed): void {
    if (this.#options.stopsAtEnd && (partition.record?.offset ?? partition.offset) >= partition.endOffset!)
      this.remove(partition);
  }

  /** Sends one message, and returns the number of its records. */
  #sendRecords(ready: readonly PartitionFeed[], room: Room): number {
    const { window, fetched } = this.#fetcher;
    const nowMs = this.#client.context.clock.monotonicMs();
    const bytes = Math.min(room.bytes, window.isFast(nowMs) ? LARGE_MESSAGE_BYTES : MESSAGE_BYTES);
    const share = { records: Math.ceil(room.records / ready.length), bytes: bytes / ready.length };
    const writer = new ReceivedRecordsWriter(this.#client.context.replicas.buffers, bytes);
    this.#deliveredBytes = 0;
    for (const partition of ready) {
      const { count, sizeBytes, contentBytes } = writer;
      const own = this.#sink.roomOf?.(partition, { records: count, bytes: this.#deliveredBytes }) ?? ANY_ROOM;
      if (own.records === 0) continue;
      const fits = this.#write(writer, partition, {
        records: Math.min(room.records, count + Math.min(share.records, own.records)),
        bytes: sizeBytes + share.bytes,
        deliveredBytes: this.#deliveredBytes + own.bytes,
      });
      this.#client.caller.connection?.addRead(partition.topic, writer.contentBytes - contentBytes);
      if (!fits) break;
      if (fetched.delete(partition)) fetched.add(partition);
      if (writer.count >= room.records || writer.sizeBytes >= bytes) break;
    }
    const trailer = this.#sink.finishMessage();
    if (writer.count === 0) {
      writer.discard();
      return 0;
    }
    const encoded = writer.finish(trailer);
    this.#outbox.send({ encoded }, encoded.byteLength);
    releaseBytes(encoded.frame);
    window.onSent(encoded.byteLength, nowMs);
    return writer.count;
  }

  /**
   * Adds records of one partition to the message until it reaches the record count or size in `upTo`. Returns
   * false if the next record would exceed the client's maximum message size.
   */
  #write(
    writer: ReceivedRecordsWriter,
    partition: PartitionFeed,
    upTo: Room & { readonly deliveredBytes: number },
  ): boolean {
    const { tokenBytes } = this.#sink;
    const maxBytes = this.#options.maxMessageBytes - tokenBytes;
    writer.usePartition(partition);
    while (
      writer.count < upTo.records &&
      writer.sizeBytes < upTo.bytes &&
      this.#deliveredBytes < upTo.deliveredBytes
    ) {
      const record = this.#peek(partition);
      if (record === undefined) break;
      const headers = record.headerCount === 0 ? NO_HEADERS : record.headers();
      const attempts = this.#sink.attemptsOf?.(partition, record.offset);
      const bytes = receivedRecordBytes(partition.topic, record, headers) + (attempts ? ATTEMPTS_BYTES : 0);
      if (writer.count > 0 && writer.sizeBytes + bytes + this.#sink.trailerBytes > maxBytes) return false;
      const isOversized = bytes > maxBytes;
      const id = this.#sink.deliver(partition, record, isOversized ? 0 : bytes);
      if (id !== undefined && isOversized) {
        // The size must also be enough for a reader that fetches the content.
        const neededBytes =
          bytes + Math.max(tokenBytes, maxTokenBytes(this.#client.partitionCount(partition.topic)));
        this.#warnOfOmission(partition, neededBytes);
        writer.addOmitted(id, record, neededBytes, attempts);
      } else if (id !== undefined) writer.add(id, record, headers, attempts);
      this.#deliveredBytes += bytes;
      partition.advance(record);
      if (partition.record === undefined) this.#inflatedBytes -= partition.batches!.inflatedBytes;
    }
    return true;
  }

  /** Unlike other warnings, this one is never dropped, because a client may not look at `omitted_bytes`. */
  #warnOfOmission({ name, record }: PartitionFeed, bytes: number): void {
    const text =
      `the record at offset ${record!.offset} of ${name} needs a message of ${bytes} bytes, but max_message_bytes is ${this.#options.maxMessageBytes}, ` +
      'so it arrives without its content; raise that field together with the limit of your gRPC channel';
    this.#outbox.send({ warning: errorDetail('MESSAGE_TOO_LARGE', text) }, text.length);
  }

  #releaseMemory(): void {
    this.#fetcher.shrinkReservation(this.#outbox.unsentBytes);
  }
}
