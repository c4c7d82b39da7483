// The position of one stream in one partition, with a cursor over the batches that it has fetched. A stream
// can have thousands of these, so an idle one consists of a few numbers.

import { partitionName, TidemarkError, type TopicId } from '@tidemark/core';
import type { RecordCursor } from '@tidemark/record';
import type { ReaderPosition } from '@tidemark/replica';
import type { FetchedBatches } from './fetched-batches.ts';
import type { Fetched } from './leader-fetch.ts';
import type { PartitionSource, SourceReader } from './partition-source.ts';
import type { PartitionPosition } from './reading-client.ts';

export type FeedOwner = SourceReader['owner'] & {
  /** The group whose bindings and filter apply, or an empty string if the stream gets all records. */
  readonly filteringGroup: string;
  onReadable(partition: PartitionFeed, fetched: Fetched | undefined): void;
};

export class PartitionFeed implements PartitionPosition, SourceReader {
  readonly owner: FeedOwner;
  readonly source: PartitionSource;
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  /** The next offset to send to the client. */
  offset: number;
  leaderEpoch: number;
  /** The epoch of the last leader whose log had this position. Reading on within an epoch cannot diverge. */
  checkedEpoch = -1;
  /** The offset at which the client counts as caught up. It is undefined until it has been looked up. */
  endOffset: number | undefined;
  batches: FetchedBatches | undefined;
  /** A cursor on the next record to send, or undefined if no batch is open. */
  record: RecordCursor | undefined;
  /** The partition waits for a download from the object store, or for its turn to start one. */
  awaitsStore = false;
  isClosed = false;

  constructor(owner: FeedOwner, source: PartitionSource, position: PartitionPosition) {
    this.owner = owner;
    this.source = source;
    this.topic = position.topic;
    this.topicId = position.topicId;
    this.partition = position.partition;
    this.offset = position.offset;
    this.leaderEpoch = position.leaderEpoch;
  }

  get name(): string {
    return partitionName(this.topic, this.partition);
  }

  get isCaughtUp(): boolean {
    return this.offset >= (this.endOffset ?? Infinity);
  }

  positionFor(currentEpoch: number): ReaderPosition {
    const { offset, leaderEpoch, checkedEpoch } = this;
    const isChecked = offset === 0 || Math.max(leaderEpoch, checkedEpoch) >= currentEpoch;
    return { offset, lastFetchedEpoch: isChecked ? -1 : leaderEpoch, groupId: this.owner.filteringGroup };
  }

  onReadable(fetched?: Fetched): void {
    this.owner.onReadable(this, fetched);
  }

  /**
   * Lowers `endOffset` to the current end of the log. If the log now ends before the client's position, a
   * known `endOffset` stays unchanged, because the client must learn of the truncation before it counts as
   * caught up.
   */
  limitEnd(logEndOffset: number): void {
    if (logEndOffset >= this.offset || this.endOffset === undefined)
      this.endOffset = Math.min(this.endOffset ?? Infinity, logEndOffset);
  }

  /**
   * Opens the next fetched batch with a record for the client, if there is one. Returns the error if a batch
   * cannot be read.
   */
  open(batches: FetchedBatches): TidemarkError | undefined {
    while (this.record === undefined) {
      const { failure } = batches.cursor;
      if (failure !== undefined) {
        const text = `${this.name}@${this.offset}: ${failure.message} Continue at offset ${batches.endOffset} to skip it`;
        return new TidemarkError(failure.error, text);
      }
      if (batches.isUsedUp) break;
      if (batches.openNext(this.offset)) this.record = batches.cursor;
      else this.#endBatch(batches);
    }
    return undefined;
  }

  /** Moves past the current record. */
  advance(record: RecordCursor): void {
    const batches = this.batches!;
    this.offset = record.offset + 1;
    this.leaderEpoch = batches.leaderEpoch;
    if (record.next()) return;
    this.record = undefined;
    this.#endBatch(batches);
  }

  #endBatch({ cursor, endOffset, leaderEpoch }: FetchedBatches): void {
    if (cursor.failure !== undefined || endOffset <= this.offset) return;
    this.offset = endOffset;
    this.leaderEpoch = leaderEpoch;
  }
}
