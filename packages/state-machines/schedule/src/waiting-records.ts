// The scheduled records of one partition, ordered by due time and then by offset. Each takes 40 bytes in
// typed arrays, so that millions can wait. Removed records keep their slot until `shrink`.

import { HELD_DUE_MS } from '@tidemark/record';
import { PrincipalIds } from './principal-ids.ts';
import { SlotHeap } from './slot-heap.ts';

export interface WaitingRecord {
  /** The offset of the record in the log of its topic, as the producer received it. */
  readonly offset: number;
  /** The leader epoch in which the record was appended to the log of its topic. */
  readonly leaderEpoch: number;
  /** Milliseconds since the Unix epoch. */
  readonly dueMs: number;
  /** Offset in `__schedules`. */
  readonly storedAt: number;
  /** Size of key, value and headers. */
  readonly sizeBytes: number;
  /** The principal of its producer. Undefined if it was stored without one. */
  readonly owner?: string | undefined;
}

const FIRST_CAPACITY = 16;
/** The minimum number of removed slots that makes rebuilding the arrays worthwhile. */
const MIN_REMOVED = 1_024;
/** The minimum number of unsorted slots that makes rebuilding the arrays worthwhile. */
const MIN_UNSORTED = 1_024;

export class WaitingRecords {
  #offsets = new Float64Array(FIRST_CAPACITY);
  #leaderEpochs = new Int32Array(FIRST_CAPACITY);
  #dueMs = new Float64Array(FIRST_CAPACITY);
  #storedAt = new Float64Array(FIRST_CAPACITY);
  /** Size plus 1; 0 for removed records. */
  #sizes = new Uint32Array(FIRST_CAPACITY);
  #owners = new Uint32Array(FIRST_CAPACITY);
  #principals = new PrincipalIds();
  readonly #sizeByOwner = new Map<string, number>();
  #slotCount = 0;
  #size = 0;
  #sizeBytes = 0;
  #heldCount = 0;
  /**
   * Map from offset to slot, for all slots from the first one that is out of offset order. The slots before
   * it are sorted by offset. A record arrives out of order if it was rescheduled and `__schedules` is
   * compacted, after an unclean election of the topic, or when its removal was undone.
   */
  readonly #unsorted = new Map<number, number>();
  /** Contains all records, and some removed ones. */
  readonly #heap = new SlotHeap((left, right) => {
    const difference = this.#dueMs[left]! - this.#dueMs[right]!;
    return difference < 0 || (difference === 0 && this.#offsets[left]! < this.#offsets[right]!);
  });

  get size(): number {
    return this.#size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The number of records without a due time, which `size` includes. */
  get heldCount(): number {
    return this.#heldCount;
  }

  /** Map from principal to its number of waiting records. Records without an owner are left out. */
  get sizeByOwner(): ReadonlyMap<string, number> {
    return this.#sizeByOwner;
  }

  /** Infinity if there are no records. */
  get nextDueMs(): number {
    const slot = this.#first();
    return slot === undefined ? Infinity : this.#dueMs[slot]!;
  }

  get(offset: number): WaitingRecord | undefined {
    const slot = this.#find(offset);
    return slot < 0 || this.#sizes[slot] === 0 ? undefined : this.#at(slot);
  }

  /** Adds or replaces a record. Returns the replaced one. */
  put(record: WaitingRecord): WaitingRecord | undefined {
    const known = this.#find(record.offset);
    const replaced = this.get(record.offset);
    const slot = known < 0 ? this.#newSlot(record.offset) : known;
    if (replaced !== undefined) this.#count(replaced, -1);
    this.#count(record, 1);
    this.#leaderEpochs[slot] = record.leaderEpoch;
    this.#dueMs[slot] = record.dueMs;
    this.#storedAt[slot] = record.storedAt;
    this.#sizes[slot] = record.sizeBytes + 1;
    this.#owners[slot] = this.#principals.idOf(record.owner);
    if (known < 0) this.#heap.push(slot);
    else this.#heap.move(slot);
    if (this.#unsorted.size > Math.max(MIN_UNSORTED, this.#slotCount / 8)) this.#rebuild();
    return replaced;
  }

  /** Returns the removed record, if there was one. */
  remove(offset: number): WaitingRecord | undefined {
    const removed = this.get(offset);
    if (removed === undefined) return undefined;
    this.#sizes[this.#find(offset)] = 0;
    this.#count(removed, -1);
    return removed;
  }

  /** The first records that are due, in order. At least one, even if it has more than `maxBytes`. */
  due(timestampMs: number, maxRecords: number, maxBytes: number): readonly WaitingRecord[] {
    const due: WaitingRecord[] = [];
    let bytes = 0;
    // Drops removed records from the heap, which would be visited again in each call.
    this.#first();
    for (const slot of this.#heap.inOrder()) {
      if (this.#dueMs[slot]! > timestampMs || due.length >= maxRecords) break;
      if (this.#sizes[slot] === 0) continue;
      const record = this.#at(slot);
      bytes += record.sizeBytes;
      if (due.length > 0 && bytes > maxBytes) break;
      due.push(record);
    }
    return due;
  }

  /** Yields the records in the order of their delivery. Do not change the records while iterating. */
  *inDueOrder(): Generator<WaitingRecord, undefined> {
    for (const slot of this.#heap.inOrder()) if (this.#sizes[slot] !== 0) yield this.#at(slot);
  }

  /** Yields the records from `fromOffset` on, in offset order. Do not change the records while iterating. */
  *list(fromOffset = 0): IterableIterator<WaitingRecord> {
    if (this.#unsorted.size > 0) this.#rebuild();
    for (let slot = this.#lowerBound(fromOffset); slot < this.#slotCount; slot++) {
      if (this.#sizes[slot] !== 0) yield this.#at(slot);
    }
  }

  /** Frees the slots of removed records if they are more than half of all. */
  shrink(): void {
    if (this.#slotCount - this.#size >= Math.max(MIN_REMOVED, this.#size)) this.#rebuild();
  }

  #count({ owner, sizeBytes, dueMs }: WaitingRecord, change: 1 | -1): void {
    this.#size += change;
    if (dueMs === HELD_DUE_MS) this.#heldCount += change;
    this.#sizeBytes += change * sizeBytes;
    if (owner === undefined) return;
    const size = (this.#sizeByOwner.get(owner) ?? 0) + change;
    if (size === 0) this.#sizeByOwner.delete(owner);
    else this.#sizeByOwner.set(owner, size);
  }

  get #sortedCount(): number {
    return this.#slotCount - this.#unsorted.size;
  }

  /** Copies the records to new arrays, in the order of their offsets. */
  #rebuild(): void {
    const [slotCount, sortedCount] = [this.#slotCount, this.#sortedCount];
    const [offsets, sizes] = [this.#offsets, this.#sizes];
    const slots = new Int32Array(this.#size);
    let next = 0;
    const keep = (slot: number): void => {
      if (sizes[slot] !== 0) slots[next++] = slot;
    };
    let sorted = 0;
    for (const slot of [...this.#unsorted.values()].sort((left, right) => offsets[left]! - offsets[right]!)) {
      while (sorted < sortedCount && offsets[sorted]! < offsets[slot]!) keep(sorted++);
      keep(slot);
    }
    while (sorted < sortedCount) keep(sorted++);
    this.#unsorted.clear();
    this.#copy(Math.max(FIRST_CAPACITY, Math.ceil(this.#size * 1.25)), slots);
    this.#heap.renumber(slots, slotCount);
  }

  /** The slot of the next record. Drops removed ones from the heap. */
  #first(): number | undefined {
    for (;;) {
      const { top } = this.#heap;
      if (top === undefined || this.#sizes[top] !== 0) return top;
      this.#heap.pop();
    }
  }

  #at(slot: number): WaitingRecord {
    return {
      offset: this.#offsets[slot]!,
      leaderEpoch: this.#leaderEpochs[slot]!,
      dueMs: this.#dueMs[slot]!,
      storedAt: this.#storedAt[slot]!,
      sizeBytes: this.#sizes[slot]! - 1,
      owner: this.#principals.principalOf(this.#owners[slot]!),
    };
  }

  /** The slot with this offset, also of a removed record; -1 if there is none. */
  #find(offset: number): number {
    const slot = this.#unsorted.get(offset) ?? this.#lowerBound(offset);
    return slot < this.#slotCount && this.#offsets[slot] === offset ? slot : -1;
  }

  /** The first sorted slot whose offset is not below `offset`. */
  #lowerBound(offset: number): number {
    let low = 0;
    let high = this.#sortedCount;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#offsets[middle]! < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #newSlot(offset: number): number {
    const slot = this.#slotCount;
    if (slot === this.#offsets.length) this.#grow();
    const isInOrder = this.#unsorted.size === 0 && (slot === 0 || this.#offsets[slot - 1]! < offset);
    if (!isInOrder) this.#unsorted.set(offset, slot);
    this.#offsets[slot] = offset;
    this.#sizes[slot] = 0;
    this.#slotCount += 1;
    return slot;
  }

  #grow(): void {
    const capacity = 2 * this.#offsets.length;
    this.#offsets = copied(this.#offsets, new Float64Array(capacity));
    this.#leaderEpochs = copied(this.#leaderEpochs, new Int32Array(capacity));
    this.#dueMs = copied(this.#dueMs, new Float64Array(capacity));
    this.#storedAt = copied(this.#storedAt, new Float64Array(capacity));
    this.#sizes = copied(this.#sizes, new Uint32Array(capacity));
    this.#owners = copied(this.#owners, new Uint32Array(capacity));
  }

  /** Moves these slots to new arrays. */
  #copy(capacity: number, slots: Int32Array): void {
    this.#offsets = picked(this.#offsets, slots, new Float64Array(capacity));
    this.#leaderEpochs = picked(this.#leaderEpochs, slots, new Int32Array(capacity));
    this.#dueMs = picked(this.#dueMs, slots, new Float64Array(capacity));
    this.#storedAt = picked(this.#storedAt, slots, new Float64Array(capacity));
    this.#sizes = picked(this.#sizes, slots, new Uint32Array(capacity));
    this.#owners = picked(this.#owners, slots, new Uint32Array(capacity));
    this.#slotCount = slots.length;
    const known = this.#principals;
    if (known.size <= slots.length) return;
    // Forgets the principals that have no records any more.
    this.#principals = new PrincipalIds();
    this.#owners = this.#owners.map((id) => this.#principals.idOf(known.principalOf(id)));
  }
}

function copied<T extends Float64Array | Int32Array | Uint32Array>(values: T, into: T): T {
  into.set(values);
  return into;
}

function picked<T extends Float64Array | Int32Array | Uint32Array>(values: T, slots: Int32Array, into: T): T {
  for (let at = 0; at < slots.length; at++) into[at] = values[slots[at]!]!;
  return into;
}
