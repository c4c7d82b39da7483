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
  /** It is negative if the branch has used more than its turn. The branch then skips turns. */
  #creditMs: number;
  #length = 0;
  /** A branch has either items or further branches. */
  #items: Fifo<Item> | undefined;
  #branches: Map<unknown, FairQueue<Item>> | undefined;
  /** The branches in the order of their turns. */
  #order: Fifo<FairQueue<Item>> | undefined;

  constructor(parent?: FairQueue<Item>, key?: unknown, quantumMs = 0) {
    this.#parent = parent;
    this.key = key;
    this.#quantumMs = quantumMs;
    this.#creditMs = quantumMs;
  }

  /** The number of items in this branch and below it. */
  get length(): number {
    return this.#length;
  }

  /** The oldest item of a branch that has items. */
  get first(): Item | undefined {
    return this.#items?.first;
  }

  get branchCount(): number {
    return this.#branches?.size ?? 0;
  }

  find(key: unknown): FairQueue<Item> | undefined {
    return this.#branches?.get(key);
  }

  /** Returns the branch for `key`. A new one gets its turn after all others. */
  branch(key: unknown, quantumMs: number): FairQueue<Item> {
    let branch = this.find(key);
    if (branch === undefined) {
      branch = new FairQueue(this, key, quantumMs);
      (this.#branches ??= new Map()).set(key, branch);
      (this.#order ??= new Fifo()).push(branch);
    }
    return branch;
  }

  push(item: Item): void {
    (this.#items ??= new Fifo()).push(item);
    this.#count(1);
  }

  /** Removes the oldest item of a branch that has items. */
  shift(): Item {
    this.#count(-1);
    return this.#items!.shift()!;
  }

  /** Returns the branch with items whose turn it is. The queue must not be empty. */
  next(): FairQueue<Item> {
    const order = this.#order;
    if (order === undefined) return this;
    for (;;) {
      const branch = order.first!;
      if (branch.#length > 0 && branch.#creditMs > 0) return branch.next();
      order.shift();
      // An empty branch stays until it has paid its debt. Otherwise a client that sends one expensive request
      // at a time would get more than its share.
      if (branch.#length === 0 && branch.#creditMs >= 0) this.#branches!.delete(branch.key);
      else {
        branch.#creditMs += branch.#quantumMs;
        order.push(branch);
      }
    }
  }

  /** Counts the time that an item of this branch has used, here and in all branches above. */
  charge(usedMs: number): void {
    this.#creditMs -= usedMs;
    this.#parent?.charge(usedMs);
  }

  /** Forgets all branches of an empty queue, with their debts. */
  clear(): void {
    this.#branches = undefined;
    this.#order = undefined;
  }

  #count(change: number): void {
    this.#length += change;
    if (this.#parent !== undefined) this.#parent.#count(change);
  }
}
