// Steps through the fetched records of one partition, without an object for each.
//
// Contract: `offset` is the position of the client. The fetcher's position is ahead of it while a batch is open.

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
  /** The client has caught up at this offset. It is Infinity until it is known. */
  endOffset = Infinity;
  /** The open batch, at the next record for the client. */
  record: RecordCursor | undefined;
  readonly #fetcher: Fetcher;
  readonly #fetched: ConsumerPartition;
  /** The fetcher changes the generation of a partition when it moves its position. */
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

  /** True if the leader had more records when it last sent some. */
  get hasBacklog(): boolean {
    return this.offset < this.#fetched.highWatermark;
  }

  /** The size of the open batch after decompression. */
  get openBytes(): number {
    return this.record?.recordsBytes ?? 0;
  }

  /** A client beyond the end of the log has not caught up, because it still has to learn of the truncation. */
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

  /** Follows the fetcher if that has left a position which the log no longer has. */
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
        // The fetcher has checked the CRC.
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
    // The fetcher handles a rejected position only after the records that arrived before.
    if (fetched.rejection !== undefined) this.#fetcher.schedule();
  }
}
