// The memory that a node keeps for one connection, call or stream. Accounts form a tree: node, owner,
// connection, call. Contract: no charge takes the node or a share above its limit, and closing an account
// releases everything in it. `NodeMemory` is the root, and resolves shortages.

import { invariant, type TidemarkError } from '@tidemark/core';

/** Objects are in V8's heap, and the contents of buffers are outside of it. Each has its own limit. */
export type MemoryKind = 'heap' | 'buffers';

export interface MemoryBytes {
  readonly heapBytes: number;
  readonly bufferBytes: number;
}

/** A pending call of `MemoryAccount.wait`. */
export interface MemoryWaiter extends MemoryBytes {
  readonly account: MemoryAccount;
  readonly resolve: (isGranted: boolean) => void;
  /** The limit in whose queue it waits. */
  limit: MemoryLimit;
  /** When calls are ended to make room for it, in ms on the monotonic clock. */
  dueMs: number;
}

/**
 * A charge of up to this many bytes may pass waiting ones, so that small calls do not queue behind large
 * ones.
 */
const SMALL_BYTES = 64 * 1024;
/**
 * A charge above this part of a whole share counts as a first charge if it exceeds what its part holds.
 * Otherwise it would need an almost empty part, which steady small charges prevent.
 */
const LARGE_PART = 1 / 4;

/** One kind of memory in one share. Only accounts change it. */
export class MemoryLimit {
  readonly share: MemoryShare;
  readonly kind: MemoryKind;
  /** In the order of arrival. */
  readonly waiters = new Set<MemoryWaiter>();
  usedBytes = 0;
  /** When a waiter was last served, in ms on the monotonic clock. */
  servedMs = -Infinity;

  constructor(share: MemoryShare, kind: MemoryKind) {
    this.share = share;
    this.kind = kind;
  }

  get maxBytes(): number {
    return this.of(this.share.limits);
  }

  /**
   * The largest charge that fits beside the present ones. It ignores what a first or large charge may exceed.
   */
  get freeBytes(): number {
    const { whole } = this.share;
    const freeBytes = this.maxBytes - this.usedBytes;
    return whole === undefined ? freeBytes : (freeBytes - whole[this.kind].usedBytes) / 2;
  }

  /** Returns the part of `bytes` that is of this kind. */
  of(bytes: MemoryBytes): number {
    return this.kind === 'heap' ? bytes.heapBytes : bytes.bufferBytes;
  }

  /** `isNext` is true for the charge at the front of the queue. */
  admits(bytes: number, isNext: boolean): boolean {
    if (bytes === 0) return true;
    return this.fits(this.usedBytes, bytes) && (isNext || bytes <= SMALL_BYTES || this.waiters.size === 0);
  }

  /** Whether `bytes` would fit if the share's accounts held `usedBytes`. */
  fits(usedBytes: number, bytes: number): boolean {
    const { whole } = this.share;
    if (whole === undefined || usedBytes === 0) return usedBytes + bytes <= this.maxBytes;
    if (bytes > usedBytes && bytes > this.maxBytes * LARGE_PART) return usedBytes + bytes <= this.maxBytes;
    return whole[this.kind].usedBytes - this.usedBytes + 2 * (usedBytes + bytes) <= this.maxBytes;
  }
}

export interface ShareOptions {
  /**
   * Makes the share a part of `whole`, whose limits it must have. After its first charge, it may hold only as
   * much as it leaves free. Its accounts must be members of both.
   */
  readonly whole?: MemoryShare | undefined;
  /**
   * For memory whose holders take turns, so that a wait is ordinary backpressure. Calls are ended only when
   * the queue has not moved for this long, in ms, and only calls that hold memory.
   */
  readonly patienceMs?: number | undefined;
}

/**
 * Limits the sum of all accounts that were opened with it, whatever their owners: for example all readers, or
 * all calls of a namespace. A share reserves nothing. The node's total is a share, too, of which every
 * account is a member.
 */
export class MemoryShare {
  /** Says in errors and metrics what the memory is for, such as `readers`. */
  readonly name: string;
  /** Read at every charge, so getters can make a limit depend on other shares. `Infinity` means no limit. */
  readonly limits: MemoryBytes;
  readonly heap: MemoryLimit = new MemoryLimit(this, 'heap');
  readonly buffers: MemoryLimit = new MemoryLimit(this, 'buffers');
  readonly whole: ShareOptions['whole'];
  readonly patienceMs: ShareOptions['patienceMs'];

  constructor(name: string, limits: MemoryBytes, { whole, patienceMs }: ShareOptions = {}) {
    this.whole = whole;
    this.patienceMs = patienceMs;
    this.name = name;
    this.limits = limits;
  }
}

/** What accounts need from the root of their tree, which is a `NodeMemory`. */
export interface AccountRoot {
  readonly total: MemoryShare;
  readonly requests: MemoryShare;
  readonly handlers: MemoryShare;
  readonly tlsWrites: MemoryShare;
  admits(path: readonly MemoryAccount[], limit: MemoryLimit, bytes: number): boolean;
  ownerAccount(owner: string): MemoryAccount;
  forgetOwner(account: MemoryAccount): void;
  refuse(limit: MemoryLimit, bytes: number): TidemarkError;
  watch(waiter: MemoryWaiter): void;
  unwatch(waiter: MemoryWaiter, isGranted: boolean): void;
}

export interface AccountOptions {
  /**
   * Ends the connection or call, because memory is short and it is the largest. It is called at most once,
   * from a timer or during the `demand` of another account, and must lead to `close`. An account without it
   * is ended together with its parent.
   */
  readonly end?: ((error: TidemarkError) => void) | undefined;
  /** The charges of the account and its descendants also count towards these shares. */
  readonly shares?: readonly MemoryShare[] | undefined;
}

const NO_ACCOUNTS: ReadonlySet<MemoryAccount> = new Set();

/**
 * A handler gets an account as `call.memory` or `stream.memory`, and charges it before it allocates:
 *
 * - `tryCharge` is for memory that can be refused or done without, such as a new stream or a cache.
 * - `wait` is for memory that the call needs to continue. A wait that lasts a second ends the largest call.
 * - `demand` is for memory that cannot wait, such as bytes that have arrived. It ends a larger call at once.
 * - `release` returns memory early. Whatever remains is released when the call ends.
 * - `open` creates a part that has its own shares, or that is released as a whole. Closing it cancels its
 *   waits.
 * - `hold` keeps the charges after the end of the call, while the memory is still in use, as in a write
 *   queue.
 * - `onFree` returns pooled buffers together with their charge.
 *
 * All amounts are whole numbers of bytes. A charge takes time proportional to the depth and the number of
 * shares, and allocates nothing.
 */
export class MemoryAccount implements MemoryBytes {
  readonly node: AccountRoot;
  /** The node's total comes first. */
  readonly shares: readonly MemoryShare[];
  readonly end: AccountOptions['end'];
  #parent: MemoryAccount | undefined;
  #children: Set<MemoryAccount> | undefined;
  #waiters: Set<MemoryWaiter> | undefined;
  #freeListeners: (() => void)[] | undefined;
  #heapBytes = 0;
  #bufferBytes = 0;
  #treeHeapBytes = 0;
  #treeBufferBytes = 0;
  #holdCount = 0;
  /** A `closing` account is closed, but keeps its charges because it is held. */
  #state: 'open' | 'closing' | 'closed' = 'open';

  /** Use `NodeMemory.open` or `MemoryAccount.open`. */
  constructor(node: AccountRoot, shares: readonly MemoryShare[], end?: AccountOptions['end']) {
    this.node = node;
    this.shares = shares;
    this.end = end;
  }

  /** What is charged to this account itself, without its descendants. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  get bufferBytes(): number {
    return this.#bufferBytes;
  }

  get children(): ReadonlySet<MemoryAccount> {
    return this.#children ?? NO_ACCOUNTS;
  }

  get isClosed(): boolean {
    return this.#state !== 'open';
  }

  /** Opens an account that is closed with this one at the latest. */
  open({ end, shares }: AccountOptions = {}): MemoryAccount {
    const added = shares?.filter((share) => !this.shares.includes(share));
    const child = new MemoryAccount(this.node, added ? [...this.shares, ...added] : this.shares, end);
    if (this.#state === 'closed') child.#state = 'closed';
    else this.#adopt(child);
    return child;
  }

  /**
   * Moves the account with its descendants directly below `owner`, for example after a login. It is then no
   * longer closed with its former parent.
   */
  assignTo(owner: string): void {
    if (this.#state === 'closed') return;
    const account = this.node.ownerAccount(owner);
    for (let above = this.#parent; above !== undefined; above = above.#parent) if (above === account) return;
    this.#addAbove(-1);
    this.#leaveParent();
    account.#adopt(this);
    this.#addAbove(1);
  }

  /**
   * Charges both amounts or neither. Returns false if they do not fit, if they are large and other charges
   * wait for the same memory, or if the account is closed and no longer held.
   */
  tryCharge(heapBytes: number, bufferBytes = 0): boolean {
    if (this.#state === 'closed' || this.shortage(heapBytes, bufferBytes) !== undefined) return false;
    this.#add(heapBytes, bufferBytes);
    return true;
  }

  /**
   * Charges memory that cannot wait, ahead of all waiters. If the node lacks it, and another owner,
   * connection or call is at least twice as large, the largest call of that one is ended first. The last
   * `reservedPart` (0 to 1) of the node's total is also available only in that case, so that a heavy client
   * leaves room for light ones. Returns false if nothing was charged.
   */
  demand(heapBytes: number, bufferBytes: number, reservedPart = 0): boolean {
    const { heap, buffers } = this.node.total;
    if (this.#state === 'closed') return false;
    if (!this.#takes(heap, heapBytes, reservedPart) || !this.#takes(buffers, bufferBytes, reservedPart))
      return false;
    return this.#chargeAhead(heapBytes, bufferBytes);
  }

  /** Like `demand`, but throws the `shortageError` if nothing was charged. */
  demandOrThrow(heapBytes: number, bufferBytes: number, reservedPart = 0): void {
    if (!this.demand(heapBytes, bufferBytes, reservedPart)) throw this.shortageError(heapBytes, bufferBytes);
  }

  #chargeAhead(heapBytes: number, bufferBytes: number): boolean {
    // Ending another call can have closed this account.
    if (this.#state === 'closed' || this.shortage(heapBytes, bufferBytes, true) !== undefined) return false;
    this.#add(heapBytes, bufferBytes);
    return true;
  }

  /**
   * Charges both amounts as soon as they fit, in the order of arrival, and resolves with true. Resolves with
   * false if they exceed a limit by themselves, or if the account is closed or ended first.
   */
  wait(heapBytes: number, bufferBytes = 0): Promise<boolean> {
    if (this.tryCharge(heapBytes, bufferBytes)) return Promise.resolve(true);
    const canFit = this.shares.every(
      ({ limits }) => heapBytes <= limits.heapBytes && bufferBytes <= limits.bufferBytes,
    );
    if (this.isClosed || !canFit) return Promise.resolve(false);
    return new Promise((resolve) => {
      const limit = this.shortage(heapBytes, bufferBytes)!;
      const waiter = { account: this, heapBytes, bufferBytes, resolve, limit, dueMs: 0 };
      (this.#waiters ??= new Set()).add(waiter);
      limit.waiters.add(waiter);
      this.node.watch(waiter);
    });
  }

  /** Returns the limit that prevents a charge, if there is one. `isNext` ignores the queues. */
  shortage(heapBytes: number, bufferBytes: number, isNext = false): MemoryLimit | undefined {
    for (const { heap, buffers } of this.shares) {
      if (!heap.admits(heapBytes, isNext)) return heap;
      if (!buffers.admits(bufferBytes, isNext)) return buffers;
    }
    return undefined;
  }

  /**
   * Returns the THROTTLING_QUOTA_EXCEEDED for a charge that has failed, and counts it for metrics and health.
   */
  shortageError(heapBytes: number, bufferBytes = 0): TidemarkError {
    const { heap, buffers } = this.node.total;
    // A charge that fits has failed because of a reserved part, in the kind that is fuller.
    const isHeapFuller =
      (heap.usedBytes + heapBytes) / heap.maxBytes >= (buffers.usedBytes + bufferBytes) / buffers.maxBytes;
    const limit =
      this.shortage(heapBytes, bufferBytes) ??
      (heapBytes > 0 && (bufferBytes === 0 || isHeapFuller) ? heap : buffers);
    return this.node.refuse(limit, limit.of({ heapBytes, bufferBytes }));
  }

  /** Returns memory that was charged to this account. Does nothing if closing has already released it. */
  release(heapBytes: number, bufferBytes = 0): void {
    if (this.#state === 'closed') return;
    invariant(
      heapBytes <= this.#heapBytes && bufferBytes <= this.#bufferBytes,
      'an account releases only what it was charged',
    );
    this.#add(-heapBytes, -bufferBytes);
    for (const { heap, buffers } of this.shares) {
      if (heap.waiters.size > 0) MemoryAccount.#grant(heap);
      if (buffers.waiters.size > 0) MemoryAccount.#grant(buffers);
    }
  }

  /**
   * Keeps the charges of the account and its descendants beyond `close`, until `unhold` is called as often.
   */
  hold(): void {
    this.#holdCount += 1;
  }

  unhold(): void {
    invariant(this.#holdCount > 0, 'an account is held before it is let go');
    this.#holdCount -= 1;
    if (this.#holdCount === 0 && this.#state === 'closing') this.#free();
  }

  /** Calls `listener` once, when the account is closed and no longer held, or at once if it is that now. */
  onFree(listener: () => void): void {
    if (this.#state === 'closed') listener();
    else (this.#freeListeners ??= []).push(listener);
  }

  /**
   * Cancels all waits. Releases all charges and closes all descendants, as soon as it is not held.
   * Idempotent.
   */
  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.cancelWaits();
    if (this.#holdCount === 0) this.#free();
  }

  /** Resolves the pending waits of the account and its descendants with false. */
  cancelWaits(): void {
    if (this.#children !== undefined) for (const child of this.#children) child.cancelWaits();
    if (this.#waiters === undefined) return;
    const limits = [...this.#waiters].map((waiter) => this.#settle(waiter, false));
    for (const limit of limits) MemoryAccount.#grant(limit);
  }

  /** Returns what the account and its descendants are charged. */
  sum(): MemoryBytes {
    return { heapBytes: this.#treeHeapBytes, bufferBytes: this.#treeBufferBytes };
  }

  sumOf(kind: MemoryKind): number {
    return kind === 'heap' ? this.#treeHeapBytes : this.#treeBufferBytes;
  }

  #addAbove(sign: number): void {
    if (this.#parent !== undefined)
      this.#parent.#addToTree(sign * this.#treeHeapBytes, sign * this.#treeBufferBytes);
  }

  #addToTree(heapBytes: number, bufferBytes: number): void {
    this.#treeHeapBytes += heapBytes;
    this.#treeBufferBytes += bufferBytes;
    if (this.#parent !== undefined) this.#parent.#addToTree(heapBytes, bufferBytes);
  }

  #takes(limit: MemoryLimit, bytes: number, reservedPart: number): boolean {
    if (bytes === 0 || limit.usedBytes + bytes <= limit.maxBytes * (1 - reservedPart)) return true;
    return this.node.admits(this.#path(), limit, bytes);
  }

  /** Returns the accounts from the owner down to this one. */
  #path(): readonly MemoryAccount[] {
    return this.#parent === undefined ? [this] : [...this.#parent.#path(), this];
  }

  #add(heapBytes: number, bufferBytes: number): void {
    this.#addToTree(heapBytes, bufferBytes);
    this.#heapBytes += heapBytes;
    this.#bufferBytes += bufferBytes;
    for (const { heap, buffers } of this.shares) {
      heap.usedBytes += heapBytes;
      buffers.usedBytes += bufferBytes;
    }
  }

  /** Serves the queue of `limit`. A waiter that lacks other memory moves to the queue for that. */
  static #grant(limit: MemoryLimit): void {
    for (const waiter of limit.waiters) {
      const { account, heapBytes, bufferBytes } = waiter;
      if (!limit.admits(limit.of(waiter), true)) return;
      const other = account.shortage(heapBytes, bufferBytes, true);
      if (other === undefined) {
        account.#add(heapBytes, bufferBytes);
        account.#settle(waiter, true);
      } else {
        limit.waiters.delete(waiter);
        other.waiters.add(waiter);
        waiter.limit = other;
      }
    }
  }

  #settle(waiter: MemoryWaiter, isGranted: boolean): MemoryLimit {
    this.#waiters!.delete(waiter);
    waiter.limit.waiters.delete(waiter);
    this.node.unwatch(waiter, isGranted);
    waiter.resolve(isGranted);
    return waiter.limit;
  }

  #free(): void {
    this.release(this.#heapBytes, this.#bufferBytes);
    this.#state = 'closed';
    if (this.#freeListeners !== undefined) for (const listener of this.#freeListeners.splice(0)) listener();
    if (this.#children !== undefined) for (const child of this.#children) child.close();
    if (this.children.size === 0) this.#leaveParent();
  }

  #adopt(child: MemoryAccount): void {
    child.#parent = this;
    (this.#children ??= new Set()).add(child);
  }

  /** A closed account stays in the tree while a descendant is held, so that its owner is still charged. */
  #leaveParent(): void {
    const parent = this.#parent;
    if (parent === undefined) return;
    this.#parent = undefined;
    parent.#children!.delete(this);
    if (parent.children.size > 0) return;
    if (parent.#state === 'closed') parent.#leaveParent();
    else if (parent.#parent === undefined) this.node.forgetOwner(parent);
  }
}
