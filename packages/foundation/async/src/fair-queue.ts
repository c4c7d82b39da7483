// The waiting work of a `WorkScheduler`, as a tree whose branches take turns by the time that their work has
// used. This is deficit round robin (Shreedhar and Varghese, 1995), with the cost known only afterwards.

/** A queue whose `shift` takes constant time at any length, which that of an array does not. */
class Fifo<Item> {
  #items: (Item | undefined)[] = [];
  #start = 0;

  get length(): number {
    return this.#items.length - this.#start;
  }

  get first(): Item | undefined {
    return this.#items[this.#start];
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const item = this.#items[this.#start];
    this.#items[this.#start++] = undefined;
    if (this.#start >= 32 && this.#start >= this.length) {
      this.#items = this.#items.slice(this.#start);
      this.#start = 0;
    }
    return item;
  }
}

export class FairQueue<Item> {
  readonly key: unknown;
  readonly #parent: FairQueue<Item> | undefined;
  /** How long this branch is served before the next one gets its turn. */
  readonly #quantumMs: number;
  /** A branch without items saves the credit of the turns that it does not need, up to this much. */
  readonly #maxSavedMs: number;
  /** It is negative if the branch has used more than its turn. The branch then skips turns. */
  #creditMs: number;
  #length = 0;
  #readyLength = 0;
  #isPaused = false;
  /** A branch has either items or further branches. */
  #items: Fifo<Item> | undefined;
  #branches: Map<unknown, FairQueue<Item>> | undefined;
  /** The branches in the order of their turns. */
  #order: Fifo<FairQueue<Item>> | undefined;

  constructor(parent?: FairQueue<Item>, key?: unknown, quantumMs = 0, maxSavedMs = 0) {
    this.#parent = parent;
    this.key = key;
    this.#quantumMs = quantumMs;
    this.#maxSavedMs = maxSavedMs;
    this.#creditMs = quantumMs + maxSavedMs;
  }

  /** The number of items in this branch and below it. */
  get length(): number {
    return this.#length;
  }

  /** The number of those items that are not in a paused branch. */
  get readyLength(): number {
    return this.#isPaused ? 0 : this.#readyLength;
  }

  /** The oldest item of a branch that has items. */
  get first(): Item | undefined {
    return this.#items?.first;
  }

  get branchCount(): number {
    return this.#branches?.size ?? 0;
  }

  get branches(): Iterable<FairQueue<Item>> {
    return this.#branches?.values() ?? [];
  }

  find(key: unknown): FairQueue<Item> | undefined {
    return this.#branches?.get(key);
  }

  /** Returns the branch for `key`. A new one gets its turn after all others. */
  branch(key: unknown, quantumMs: number, maxSavedMs = 0): FairQueue<Item> {
    let branch = this.find(key);
    if (branch === undefined) {
      branch = new FairQueue(this, key, quantumMs, maxSavedMs);
      (this.#branches ??= new Map()).set(key, branch);
      (this.#order ??= new Fifo()).push(branch);
    }
    return branch;
  }

  push(item: Item): void {
    (this.#items ??= new Fifo()).push(item);
    this.#count(1, 1);
  }

  /** Removes the oldest item of a branch that has items. */
  shift(): Item {
    this.#count(-1, -1);
    return this.#items!.shift()!;
  }

  /** Returns the branch with items whose turn it is. `readyLength` must not be 0. */
  next(): FairQueue<Item> {
    const order = this.#order;
    if (order === undefined) return this;
    for (;;) {
      const branch = order.first!;
      if (branch.readyLength > 0 && branch.#creditMs > 0) return branch.next();
      order.shift();
      // An empty branch stays until it has paid its debt and earned the savings of a new one. Otherwise a
      // client that sends one request at a time would get more than its share.
      if (branch.#length === 0 && branch.#creditMs >= branch.#maxSavedMs) this.#branches!.delete(branch.key);
      else {
        // A paused branch does not save up the turns that it misses.
        if (branch.#length === 0 || branch.#creditMs <= 0) branch.#creditMs += branch.#quantumMs;
        order.push(branch);
      }
    }
  }

  /** Counts the time that an item of this branch has used, here and in all branches above. */
  charge(usedMs: number): void {
    this.#creditMs -= usedMs;
    this.#parent?.charge(usedMs);
  }

  /** `next` skips a paused branch. The branch must have items, and must not be the root. */
  setPaused(isPaused: boolean): void {
    const before = this.readyLength;
    this.#isPaused = isPaused;
    this.#parent!.#count(0, this.readyLength - before);
  }

  /** Forgets all branches of an empty queue, with their debts. */
  clear(): void {
    this.#branches = undefined;
    this.#order = undefined;
  }

  #count(change: number, readyChange: number): void {
    this.#length += change;
    this.#readyLength += readyChange;
    if (this.#parent !== undefined) this.#parent.#count(change, this.#isPaused ? 0 : readyChange);
  }
}
