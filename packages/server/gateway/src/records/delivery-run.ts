// Records at consecutive offsets of one partition and leader epoch, which were sent in one message and are
// not committed yet. A run keeps one number for each record, and no object.

import type { DeliveryRange, RecordDelivery } from '@tidemark/api';
import { invariant } from '@tidemark/core';
import type { SentRecords, Standing } from './delivery-window.ts';

/**
 * `single` means that the client has acknowledged the record with the ID that `idAt` returns. With `covered`,
 * it has used another ID, for which a `PendingResponse` exists.
 */
export type RecordState = 'covered' | 'open' | 'single';

const STATES = ['open', 'single', 'covered'] as const;

/** An entry is four times the size of a record plus the index of its state. */
const entryOf = (bytes: number, stateIndex = 0): number => 4 * bytes + stateIndex;
const bytesOf = (entry: number): number => Math.floor(entry / 4);
const stateOf = (entry: number): RecordState => STATES[entry % 4]!;

export class DeliveryRun {
  readonly topicId: RecordDelivery['topicId'];
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly sentMs: number;
  readonly acknowledgedBefore: number;
  standing: Standing = 'queued';
  offset: number;
  fromOffset: number;
  readonly #entries: number[];
  /** No record before this index is open. */
  #openFrom = 0;

  /** The run begins with `first` as an open record. */
  constructor(first: RecordDelivery, sentMs: number, acknowledgedBefore: number) {
    this.topicId = first.topicId;
    this.partition = first.partition;
    this.leaderEpoch = first.leaderEpoch;
    this.offset = first.offset;
    this.fromOffset = first.fromOffset;
    this.sentMs = sentMs;
    this.acknowledgedBefore = acknowledgedBefore;
    this.#entries = [entryOf(first.heldBytes)];
  }

  get count(): number {
    return this.#entries.length;
  }

  get endOffset(): number {
    return this.offset + this.#entries.length;
  }

  /** The offset of the first open record, or `endOffset`. */
  get openOffset(): number {
    const entries = this.#entries;
    while (this.#openFrom < entries.length && stateOf(entries[this.#openFrom]!) !== 'open')
      this.#openFrom += 1;
    return this.offset + this.#openFrom;
  }

  get openCount(): number {
    return this.#entries.reduce((sum, entry) => sum + Number(stateOf(entry) === 'open'), 0);
  }

  get range(): DeliveryRange {
    const { topicId, partition, leaderEpoch, offset, fromOffset, count } = this;
    let heldBytes = 0;
    for (const entry of this.#entries) heldBytes += bytesOf(entry);
    return { topicId, partition, leaderEpoch, offset, fromOffset, count, heldBytes };
  }

  /** Adds an open record at `endOffset`. */
  push(bytes: number): void {
    this.#entries.push(entryOf(bytes));
  }

  idAt(offset: number): RecordDelivery {
    const { topicId, partition, leaderEpoch } = this;
    const fromOffset = offset === this.offset ? this.fromOffset : offset;
    const heldBytes = bytesOf(this.#entries[offset - this.offset]!);
    return { topicId, partition, offset, leaderEpoch, fromOffset, heldBytes };
  }

  /** Returns false for an ID of the same record that an earlier stream has issued. */
  hasId({ offset, fromOffset, heldBytes }: RecordDelivery): boolean {
    const own = this.idAt(offset);
    return fromOffset === own.fromOffset && heldBytes === own.heldBytes;
  }

  /**
   * Acknowledges the records from `offset` to before `endOffset`. Returns the count and size of the newly
   * acknowledged records. A record that was acknowledged with its own ID still gets its own response.
   */
  acknowledge(offset: number, endOffset: number, state: Exclude<RecordState, 'open'>): SentRecords {
    invariant(offset >= this.offset && endOffset <= this.endOffset, 'the records are in the run');
    const [entries, stateIndex] = [this.#entries, STATES.indexOf(state)];
    let [count, bytes] = [0, 0];
    for (let at = offset - this.offset; at < endOffset - this.offset; at++) {
      const entry = entries[at]!;
      const isOpen = stateOf(entry) === 'open';
      if (isOpen) {
        count += 1;
        bytes += bytesOf(entry);
      }
      if (isOpen || state === 'single') entries[at] = entryOf(bytesOf(entry), stateIndex);
    }
    const { sentMs, standing, acknowledgedBefore } = this;
    return { count, bytes, sentMs, standing, acknowledgedBefore };
  }

  /**
   * Removes the records from `offset` to before `endOffset`, which must be at one end of the run. Calls
   * `visit` for each record that is not `covered`. Returns the count and size of the unacknowledged records.
   */
  remove(
    offset: number,
    endOffset: number,
    visit: (id: RecordDelivery, state: RecordState) => void,
  ): SentRecords {
    invariant(offset === this.offset || endOffset === this.endOffset, 'a run has no holes');
    for (let each = offset; each < endOffset; each++) {
      const state = stateOf(this.#entries[each - this.offset]!);
      if (state !== 'covered') visit(this.idAt(each), state);
    }
    const open = this.acknowledge(offset, endOffset, 'covered');
    this.#entries.splice(offset - this.offset, endOffset - offset);
    this.#openFrom = 0;
    if (offset === this.offset) this.offset = this.fromOffset = endOffset;
    return open;
  }
}
