// The root of a node's memory accounts, and the one rule for a shortage: a charge that does not fit waits.
// When it has waited for a second, the node ends the largest call of the largest owner, which may be the
// waiting call. Memory that cannot wait, such as bytes that have arrived, gets the same choice at once.

import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import {
  MemoryAccount,
  MemoryShare,
  type AccountOptions,
  type AccountRoot,
  type MemoryBytes,
  type MemoryKind,
  type MemoryLimit,
  type MemoryWaiter,
} from './memory-account.ts';

/** How long a charge waits before calls are ended to make room for it. */
export const MEMORY_WAIT_MS = 1000;
/** Choosing the calls visits every account, so it is done at most this often. */
const MIN_ROUND_MS = 100;
/** Ending a call takes time, too. The remaining waiters are served in the next round. */
const MAX_ENDED_PER_ROUND = 256;
/** For this long, the memory that an ended call still holds counts as about to be released. */
const RELEASE_WAIT_MS = 5000;

/**
 * Decoded requests and the prices of handlers may each take this part of the heap, so that neither blocks the
 * other.
 */
const REQUEST_PART = 3 / 8;
const TLS_WRITE_PART = 1 / 4;
/**
 * No call is ended for a `demand` unless its client has this part of the total, so that newcomers do not
 * displace ordinary clients.
 */
const HEAVY_PART = 1 / 256;
const MIN_HEAVY_BYTES = 256 * 1024;

const SETTINGS = { heap: 'client.heap.max.bytes', buffers: 'client.buffer.max.bytes' } as const;

export class NodeMemory implements AccountRoot {
  /** The limits and the usage of all accounts together. */
  readonly total: MemoryShare;
  /** The objects of decoded requests. */
  readonly requests: MemoryShare;
  /** The prices of the handlers of large requests and responses. */
  readonly handlers: MemoryShare;
  /** The buffers that TLS connections keep in order to write faster. */
  readonly tlsWrites: MemoryShare;
  /** The number of charges that were refused since the start. */
  readonly refusedCounts: Record<MemoryKind, number> = { heap: 0, buffers: 0 };
  /** The number of calls and connections that were ended to make room. */
  readonly endedCounts: Record<MemoryKind, number> = { heap: 0, buffers: 0 };
  /** When a charge was last refused or a call was ended, in ms on the monotonic clock. */
  lastShortageMs = -Infinity;
  /**
   * Measures how long charges wait. Before it serves calls, a node sets its `ListeningClock`, so that it ends
   * none of them for a pause of its own.
   */
  waitClock: Clock;
  readonly #clock: Clock;
  readonly #shares: readonly MemoryShare[];
  readonly #owners = new Map<string, MemoryAccount>();
  readonly #names = new Map<MemoryAccount, string>();
  /** Ordered by `dueMs`. */
  readonly #waiters = new Set<MemoryWaiter>();
  /** When each account was ended, in ms on the monotonic clock. */
  readonly #ended = new WeakMap<MemoryAccount, number>();
  #timer: Timer | undefined;

  constructor(clock: Clock, limits: MemoryBytes) {
    this.#clock = clock;
    this.waitClock = clock;
    this.total = new MemoryShare('clients', limits);
    const part = { heapBytes: Math.floor(limits.heapBytes * REQUEST_PART), bufferBytes: Infinity };
    this.requests = new MemoryShare('decoded requests', part);
    this.handlers = new MemoryShare('the handling of large requests', part);
    this.tlsWrites = new MemoryShare('the writes of TLS', {
      heapBytes: Infinity,
      bufferBytes: limits.bufferBytes * TLS_WRITE_PART,
    });
    this.#shares = [this.total];
  }

  /** The owners that have an account, by name. */
  get owners(): ReadonlyMap<string, MemoryAccount> {
    return this.#owners;
  }

  get waiterCount(): number {
    return this.#waiters.size;
  }

  /**
   * Opens an account, which the caller must close. `owner` is a principal, or the address of an anonymous
   * client.
   */
  open(owner: string, options?: AccountOptions): MemoryAccount {
    return this.ownerAccount(owner).open(options);
  }

  /** For `MemoryAccount`. The result must get a child, because an owner is removed with its last child. */
  ownerAccount(owner: string): MemoryAccount {
    let account = this.#owners.get(owner);
    if (account === undefined) {
      account = new MemoryAccount(this, this.#shares);
      this.#owners.set(owner, account);
      this.#names.set(account, owner);
    }
    return account;
  }

  /** For `MemoryAccount`. */
  forgetOwner(account: MemoryAccount): void {
    this.#owners.delete(this.#names.get(account)!);
    this.#names.delete(account);
  }

  /** For `MemoryAccount.demand`. `path` leads from an owner to the account that needs `bytes`. */
  admits(path: readonly MemoryAccount[], limit: MemoryLimit, bytes: number): boolean {
    for (;;) {
      const heavy = this.#findHeavier(path, limit, bytes);
      if (heavy === undefined) return false;
      const { usedBytes } = limit;
      if (usedBytes + bytes <= limit.maxBytes) return true;
      const largest = takeLargest(this.#weigh([heavy], limit));
      if (largest === undefined) return false;
      this.#end(largest, limit);
      if (limit.usedBytes + bytes <= limit.maxBytes) return true;
      // The ended call releases its memory later, or waiters have taken it. Ending more would not help.
      if (limit.usedBytes >= usedBytes) return false;
    }
  }

  /**
   * Returns the owner, or else the connection or call of the same owner, that is much larger than the one in
   * `path`. This is cheap, because it runs for every refusal.
   */
  #findHeavier(
    path: readonly MemoryAccount[],
    { kind, maxBytes }: MemoryLimit,
    bytes: number,
  ): MemoryAccount | undefined {
    let level: Iterable<MemoryAccount> = this.#owners.values();
    for (const own of path) {
      let heaviest: MemoryAccount | undefined;
      let minBytes = Math.max(2 * (own.sumOf(kind) + bytes), maxBytes * HEAVY_PART, MIN_HEAVY_BYTES);
      for (const other of level) {
        if (other.sumOf(kind) < minBytes || !this.#canGiveWay(other)) continue;
        heaviest = other;
        minBytes = other.sumOf(kind) + 1;
      }
      if (heaviest !== undefined) return heaviest;
      level = own.children;
    }
    return undefined;
  }

  /** An owner without connections or calls, such as stored state, is not a client and cannot give way. */
  #canGiveWay(account: MemoryAccount): boolean {
    if (account.isClosed || this.#ended.has(account)) return false;
    if (account.end !== undefined) return true;
    for (const child of account.children) if (this.#canGiveWay(child)) return true;
    return false;
  }

  /** `wanted` has the bytes for which accounts wait. They count as if they were charged. */
  #weigh(
    accounts: Iterable<MemoryAccount>,
    limit: MemoryLimit,
    wanted?: ReadonlyMap<MemoryAccount, number>,
  ): readonly Weight[] {
    const weigh = (account: MemoryAccount, isAboveEnding: boolean, canEndAbove: boolean): Weight => {
      const isEnding = isAboveEnding || account.isClosed || this.#ended.has(account);
      const canEnd = !isEnding && (canEndAbove || account.end !== undefined);
      const below = [...account.children].map((child) => weigh(child, isEnding, canEnd));
      const ownBytes = account.shares.includes(limit.share)
        ? limit.of(account) + (wanted?.get(account) ?? 0)
        : 0;
      return weightOf(account, ownBytes, canEnd, below);
    };
    return [...accounts].map((account) => weigh(account, false, false));
  }

  /** For `MemoryAccount`. */
  refuse(limit: MemoryLimit, bytes: number): TidemarkError {
    this.refusedCounts[limit.kind] += 1;
    return this.#shortageError(limit, `${bytes} more are needed`);
  }

  /** For `MemoryAccount`. */
  watch(waiter: MemoryWaiter): void {
    waiter.dueMs = this.waitClock.monotonicMs() + MEMORY_WAIT_MS;
    this.#waiters.add(waiter);
    this.#timer ??= this.waitClock.setTimer(MEMORY_WAIT_MS, () => this.#onTimer());
  }

  /** For `MemoryAccount`. */
  unwatch(waiter: MemoryWaiter, isGranted: boolean): void {
    if (isGranted) waiter.limit.servedMs = this.waitClock.monotonicMs();
    this.#waiters.delete(waiter);
    if (this.#waiters.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #shortageError(limit: MemoryLimit, reason: string): TidemarkError {
    this.lastShortageMs = this.#clock.monotonicMs();
    const { kind, share, usedBytes, maxBytes } = limit;
    return new TidemarkError(
      'THROTTLING_QUOTA_EXCEEDED',
      `this node uses ${usedBytes} of the ${Math.floor(maxBytes)} bytes that ${SETTINGS[kind]} allows for ${share.name}, ` +
        `and ${reason}; try again later or on another broker, or raise the setting`,
    );
  }

  #onTimer(): void {
    const nowMs = this.waitClock.monotonicMs();
    const due = [...this.#waiters].filter(({ dueMs }) => dueMs <= nowMs);
    for (const limit of new Set(due.map((waiter) => waiter.limit))) {
      const waiters = due.filter((waiter) => waiter.limit === limit);
      // A limit that depends on other shares may have grown without a release of its own.
      waiters[0]?.account.release(0);
      this.#makeRoom(limit, limit.share.patienceMs === undefined ? waiters : stuckIn(limit, waiters, nowMs));
    }
    this.#timer?.cancel();
    const [next] = this.#waiters;
    this.#timer =
      next && this.waitClock.setTimer(Math.max(MIN_ROUND_MS, next.dueMs - nowMs), () => this.#onTimer());
  }

  /** Ends calls until the memory that they will release is enough for the `due` waiters. */
  #makeRoom(limit: MemoryLimit, due: readonly MemoryWaiter[]): void {
    if (due.length === 0) return;
    const isPatient = limit.share.patienceMs !== undefined;
    const wanted = new Map<MemoryAccount, number>();
    for (const waiter of isPatient ? [] : limit.waiters)
      wanted.set(waiter.account, (wanted.get(waiter.account) ?? 0) + limit.of(waiter));
    const owners = this.#weigh(this.#owners.values(), limit, wanted);
    const ending: MemoryAccount[] = [];
    const earlier = this.#endedSince(this.waitClock.monotonicMs() - RELEASE_WAIT_MS, this.#owners.values());
    const earlierBytes = earlier.reduce((sum, account) => sum + chargedTo(account, limit), 0);
    let endedCount = 0;
    let neededBytes = 0;
    const isWaiting = (waiter: MemoryWaiter): boolean => limit.waiters.has(waiter);
    const endingBytes = (): number =>
      ending.reduce((sum, account) => sum + chargedTo(account, limit), earlierBytes);
    for (const waiter of due) {
      while (
        isWaiting(waiter) &&
        !limit.fits(Math.max(0, limit.usedBytes - endingBytes()) + neededBytes, limit.of(waiter))
      ) {
        if (endedCount++ === MAX_ENDED_PER_ROUND) return;
        const largest = takeLargest(owners);
        if (largest === undefined && isPatient) break;
        if (largest === undefined) waiter.account.cancelWaits();
        else {
          this.#end(largest, limit);
          if (chargedTo(largest, limit) > 0) ending.push(largest);
        }
      }
      if (!isWaiting(waiter)) continue;
      // The ended calls release their memory when their handlers have settled.
      neededBytes += limit.of(waiter);
      this.#waiters.delete(waiter);
      this.watch(waiter);
    }
  }

  /** Returns the topmost of `accounts` and their descendants that were ended after `sinceMs`. */
  #endedSince(
    sinceMs: number,
    accounts: Iterable<MemoryAccount>,
    found: MemoryAccount[] = [],
  ): MemoryAccount[] {
    for (const account of accounts) {
      if ((this.#ended.get(account) ?? -Infinity) > sinceMs) found.push(account);
      else this.#endedSince(sinceMs, account.children, found);
    }
    return found;
  }

  #end(account: MemoryAccount, limit: MemoryLimit): void {
    this.#ended.set(account, this.waitClock.monotonicMs());
    this.endedCounts[limit.kind] += 1;
    account.end!(this.#shortageError(limit, 'this call is the largest of the client that uses the most'));
    account.cancelWaits();
  }
}

/**
 * Returns the waiters to make room for in a share with `patienceMs`: none while its queue moves, and
 * otherwise the first ones, for up to half of what is held. So a round spares the calls that hold little.
 */
function stuckIn(limit: MemoryLimit, due: readonly MemoryWaiter[], nowMs: number): readonly MemoryWaiter[] {
  const sinceMs = Math.max(limit.servedMs, (due[0]?.dueMs ?? Infinity) - MEMORY_WAIT_MS);
  if (nowMs - sinceMs < limit.share.patienceMs!) return [];
  limit.servedMs = nowMs;
  let bytes = 0;
  return [...limit.waiters].filter(
    (waiter, at) => (bytes += limit.of(waiter)) <= limit.usedBytes / 2 || at === 0,
  );
}

/** What an account and its descendants use or wait for, of the memory that is short. */
interface Weight {
  readonly account: MemoryAccount;
  readonly below: readonly Weight[];
  /** The part that can be freed by ending the account, but not by ending a descendant. */
  readonly ownBytes: number;
  /** The part that ending calls can still free. */
  endableBytes: number;
  bytes: number;
}

function weightOf(account: MemoryAccount, chargedBytes: number, canEnd: boolean, children: Weight[]): Weight {
  let bytes = chargedBytes;
  let endableBytes = canEnd ? chargedBytes : 0;
  let ownBytes = endableBytes;
  const below: Weight[] = [];
  for (const child of children) {
    bytes += child.bytes;
    endableBytes += child.endableBytes;
    if (child.account.end !== undefined) below.push(child);
    else {
      ownBytes += child.ownBytes;
      for (const each of child.below) below.push(each);
    }
  }
  return { account, below, ownBytes, endableBytes, bytes };
}

/**
 * Descends to the largest owner, its largest connection and that one's largest call, and removes it from the
 * weights. A connection is chosen itself if it uses more than all its calls.
 */
function takeLargest(owners: readonly Weight[]): MemoryAccount | undefined {
  const path: Weight[] = [];
  for (let level = owners; ;) {
    let largest: Weight | undefined;
    for (const each of level)
      if (each.endableBytes > 0 && each.bytes >= (largest?.bytes ?? 0)) largest = each;
    if (largest === undefined) return undefined;
    path.push(largest);
    if (2 * largest.ownBytes > largest.endableBytes) break;
    level = largest.below;
  }
  const { account, endableBytes } = path.at(-1)!;
  for (const each of path) {
    each.bytes -= endableBytes;
    each.endableBytes -= endableBytes;
  }
  return account;
}

function chargedTo(account: MemoryAccount, limit: MemoryLimit): number {
  let bytes = account.shares.includes(limit.share) ? limit.of(account) : 0;
  for (const child of account.children) bytes += chargedTo(child, limit);
  return bytes;
}
