// A binary heap of slot numbers in a typed array. The caller defines the order of the slots.

const FIRST_CAPACITY = 16;

export class SlotHeap {
  readonly #isBefore: (left: number, right: number) => boolean;
  #slots = new Int32Array(FIRST_CAPACITY);
  #size = 0;

  constructor(isBefore: (left: number, right: number) => boolean) {
    this.#isBefore = isBefore;
  }

  get top(): number | undefined {
    return this.#size === 0 ? undefined : this.#slots[0];
  }

  push(slot: number): void {
    if (this.#size === this.#slots.length) {
      const larger = new Int32Array(2 * this.#size);
      larger.set(this.#slots);
      this.#slots = larger;
    }
    this.#rise(this.#size++, slot);
  }

  pop(): number | undefined {
    const { top } = this;
    if (top === undefined) return undefined;
    this.#size -= 1;
    if (this.#size > 0) this.#sink(0, this.#slots[this.#size]!);
    return top;
  }

  /** The slots in their order, without removing them. Do not change the heap while iterating. */
  *inOrder(): IterableIterator<number> {
    // The next slot is always a child of one that was already returned.
    const candidates = new SlotHeap((left, right) => this.#isBefore(this.#slots[left]!, this.#slots[right]!));
    if (this.#size > 0) candidates.push(0);
    for (let at = candidates.pop(); at !== undefined; at = candidates.pop()) {
      yield this.#slots[at]!;
      const child = 2 * at + 1;
      if (child < this.#size) candidates.push(child);
      if (child + 1 < this.#size) candidates.push(child + 1);
    }
  }

  /**
   * Call this after the order of a slot has changed. Adds the slot if it is not in the heap. Takes linear
   * time.
   */
  move(slot: number): void {
    const at = this.#slots.subarray(0, this.#size).indexOf(slot);
    if (at < 0) this.push(slot);
    else if (at > 0 && this.#isBefore(slot, this.#slots[(at - 1) >> 1]!)) this.#rise(at, slot);
    else this.#sink(at, slot);
  }

  /**
   * Keeps these slots and gives them the numbers from 0 in this order. `isBefore` must already expect the new
   * numbers.
   */
  renumber(kept: Int32Array, slotCount: number): void {
    const numbers = new Int32Array(slotCount).fill(-1);
    for (let at = 0; at < kept.length; at++) numbers[kept[at]!] = at;
    const slots = new Int32Array(Math.max(FIRST_CAPACITY, this.#size));
    let size = 0;
    for (let at = 0; at < this.#size; at++) {
      const number = numbers[this.#slots[at]!]!;
      if (number >= 0) slots[size++] = number;
    }
    // If no slot was dropped, the array is still a valid heap and need not be rebuilt.
    const isHeap = size === this.#size;
    this.#slots = slots;
    this.#size = size;
    for (let at = isHeap ? -1 : (size >> 1) - 1; at >= 0; at--) this.#sink(at, slots[at]!);
  }

  #rise(from: number, slot: number): void {
    const slots = this.#slots;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#isBefore(slot, slots[parent]!)) break;
      slots[at] = slots[parent]!;
      at = parent;
    }
    slots[at] = slot;
  }

  #sink(from: number, slot: number): void {
    const slots = this.#slots;
    let at = from;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= this.#size) break;
      if (child + 1 < this.#size && this.#isBefore(slots[child + 1]!, slots[child]!)) child++;
      if (!this.#isBefore(slots[child]!, slot)) break;
      slots[at] = slots[child]!;
      at = child;
    }
    slots[at] = slot;
  }
}
