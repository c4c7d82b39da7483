// Iterates over the fetched records of one partition with a cursor, which avoids allocating an object per
// record.
//
// `offset` is the next offset to send to the client. While a batch is open (being iterated), the fetcher's
// own position is already past that batch.

import { ConsumerPartition, type Fetcher } from '@tidemark/client/internal';
import { TidemarkError, type TopicId } from '@tidemark/core';
import type { RecordGap } from '@tidemark/messages';
import { RecordCursor, type Codecs } from '@tidemark/record';
import type { PartitionPosition } from './reading-client.ts';

export class PartitionFeed implements PartitionPosition {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  offset: number;
  leaderEpoch: number;
  /**
   * The offset at which the client counts as caught up, or Infinity until the end of the log has been looked
   * up.
   */
  endOffset = Infinity;
  /** A cursor on the next record to send, or undefined if no batch is open. */
  record: RecordCursor | undefined;
  readonly #fetcher: Fetcher;
  readonly #fetched: ConsumerPartition;
  /**
   * The last seen value of a counter that the fetcher changes whenever it repositions the partition.
   * `takeGap` compares the two values to detect a jump.
   */
  #generation = 0;

  constructor(fetcher: Fetcher, position: PartitionPosition, isPaused: boolean) {
    this.topic = position.topic;
    this.topicId = position.topicId;
    this.partition = position.partition;
    this.offset = position.offset;
    this.leaderEpoch = position.leaderEpoch;
    this.#fetcher = fetcher;
    this.#fetched = new ConsumerPartition(this.topic, this.partition);
    this.#fetched.goesWithTopic = true;
    fetcher.add(this.#fetched);
    this.restart(isPaused);
  }

  get isCaughtUp(): boolean {
    return this.offset >= this.endOffset;
  }

  /** True if the client's position is below the high watermark that the leader last reported. */
  get hasBacklog(): boolean {
    return this.offset < this.#fetched.highWatermark;
  }

  /** The size of the open batch after decompression. */
  get openBytes(): number {
    return this.record?.recordsBytes ?? 0;
  }

  /**
   * Lowers `endOffset` to the current end of the log. If the log now ends before the client's position, a
   * known `endOffset` stays unchanged, because the client must learn of the truncation before it counts as
   * caught up.
   */
  limitEnd(logEndOffset: number): void {
    if (logEndOffset >= this.offset || this.endOffset === Infinity)
      this.endOffset = Math.min(this.endOffset, logEndOffset);
  }

  /** Discards all fetched records, so that fetching continues at the position of the client. */
  restart(isPaused: boolean): void {
    const fetched = this.#fetched;
    this.record = undefined;
    this.#fetcher.moveTo(fetched, this.offset);
    fetched.epoch = this.leaderEpoch;
    fetched.topicId = this.topicId;
    fetched.paused = isPaused;
    this.#generation = fetched.generation;
  }

  /**
   * Checks whether the fetcher has jumped to another offset because records were deleted or truncated. If so,
   * this method moves the client's position there too, and returns the gap to report.
   */
  takeGap(): Required<RecordGap> | undefined {
    const { generation, position: toOffset, epoch } = this.#fetched;
    if (generation === this.#generation) return undefined;
    this.record = undefined;
    if (toOffset < 0) return undefined;
    const { topic, partition, offset: fromOffset } = this;
    this.#generation = generation;
    this.offset = toOffset;
    this.leaderEpoch = epoch;
    if (toOffset === fromOffset) return undefined;
    const reason = toOffset > fromOffset ? 'GAP_REASON_DELETED' : 'GAP_REASON_TRUNCATED';
    return { topic, partition, fromOffset, toOffset, reason };
  }

  /** Opens the next batch with a record for the client, if one has arrived. Call `takeGap` first. */
  open(codecs: Codecs): void {
    const fetched = this.#fetched;
    while (this.record === undefined && fetched.chunk !== undefined) {
      const batch = this.#fetcher.takeFrom(fetched, true);
      if (batch === undefined) return;
      if (batch.isSkipped) this.#endBatch();
      else {
        // Skip the CRC check, because the fetcher has already verified this batch.
        this.record = new RecordCursor({ codecs, checkCrcs: false });
        this.record.load(batch.bytes, this.offset);
        fetched.inReading = true;
        this.#step(this.record);
      }
    }
  }

  /** Moves past the current record. */
  advance(record: RecordCursor): void {
    this.offset = record.offset + 1;
    this.leaderEpoch = this.#fetched.takenEpoch;
    this.#step(record);
  }

  close(): void {
    this.record = undefined;
    this.#fetcher.drop(this.#fetched);
  }

  #step(record: RecordCursor): void {
    if (record.next()) return;
    this.record = undefined;
    const { failure } = record;
    if (failure === undefined) this.#endBatch();
    else {
      const { name, position } = this.#fetched;
      const text = `${name}@${this.offset}: ${failure.message} Continue at offset ${position} to skip it`;
      this.#fetcher.fail(this.#fetched, new TidemarkError(failure.error, text));
    }
  }

  #endBatch(): void {
    const fetched = this.#fetched;
    this.offset = fetched.position;
    this.leaderEpoch = fetched.takenEpoch;
    fetched.inReading = false;
    // If the leader rejected the fetch position, the fetcher defers handling that error until the records
    // fetched earlier are consumed. Wake the fetcher now that this batch is finished.
    if (fetched.rejection !== undefined) this.#fetcher.schedule();
  }
}
