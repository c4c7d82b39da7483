// Downloaded data, within a limit in bytes that includes running downloads. Contract: a key is downloaded
// once for all its readers, and a failed download is forgotten. When the cache is full, downloads wait in
// order. One entry is admitted even if it exceeds the limit.

import type { Clock, Timer } from '@tidemark/core';

export interface DownloadCacheOptions<V> {
  readonly clock: Clock;
  readonly maxBytes: number;
  /**
   * A new entry stays for this long, or until `release`. Otherwise many readers could evict each other's data
   * before any of it is read.
   */
  readonly holdMs: number;
  /**
   * Released entries beyond this size make way for a new one, even if the cache has room. Default: no limit.
   */
  readonly maxReleasedBytes?: number;
  readonly onEvicted?: (value: V) => void;
}

interface Entry<V> {
  readonly sizeBytes: number;
  readonly loading: Promise<V>;
  value: V | undefined;
  /**
   * Monotonic time until which the entry cannot be evicted. Infinity until the download has ended, and
   * -Infinity after `release`.
   */
  heldUntilMs: number;
}

/** How long the cache counts as contended after a wait, in ms. */
const CONTENDED_MS = 1_000;

export class DownloadCache<V> {
  readonly #options: DownloadCacheOptions<V>;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry<V>>();
  readonly #waiting: { readonly sizeBytes: number; readonly start: () => void }[] = [];
  #usedBytes = 0;
  /** Monotonic time at which a download last had to wait for room. */
  #lastWaitMs = -Infinity;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DownloadCacheOptions<V>) {
    this.#options = options;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get(key: string, sizeBytes: number, download: () => Promise<V>): Promise<V> {
    const known = this.#entries.get(key);
    if (known !== undefined) {
      this.touch(key);
      return known.loading;
    }
    const loading = new Promise<void>((start) => this.#waiting.push({ sizeBytes, start }))
      .then(download)
      .then(
        (value) => {
          entry.value = value;
          entry.heldUntilMs = this.#options.clock.monotonicMs() + this.#options.holdMs;
          return value;
        },
        (cause: unknown) => {
          this.#remove(key, entry);
          throw cause;
        },
      )
      .finally(() => this.#admit());
    const entry: Entry<V> = { sizeBytes, loading, value: undefined, heldUntilMs: Infinity };
    this.#entries.set(key, entry);
    this.#admit();
    return loading;
  }

  /**
   * The size of the entries that are being downloaded, or that no reader has released and whose hold ended
   * less than `sinceMs` ago.
   */
  unreleasedBytes(sinceMs: number): number {
    const fromMs = this.#options.clock.monotonicMs() - sinceMs;
    let bytes = 0;
    for (const entry of this.#entries.values()) if (entry.heldUntilMs > fromMs) bytes += entry.sizeBytes;
    return bytes;
  }

  /** Whether a download has lately had to wait for room. */
  get isContended(): boolean {
    return this.#options.clock.monotonicMs() - this.#lastWaitMs < CONTENDED_MS;
  }

  /** Undefined unless the value is in memory. */
  peek(key: string): V | undefined {
    return this.#entries.get(key)?.value;
  }

  touch(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
  }

  /** Called when a reader is finished with the entry. */
  release(key: string): void {
    const entry = this.#entries.get(key);
    if (entry?.value === undefined) return;
    entry.heldUntilMs = -Infinity;
    this.#admit();
  }

  /**
   * Starts all waiting downloads, which fail because the store is closed. Entries are evicted from now on.
   */
  close(): void {
    this.#isClosed = true;
    this.#admit();
  }

  #admit(): void {
    const { clock, holdMs } = this.#options;
    while (this.#waiting.length > 0 && (this.#isClosed || this.#evictFor(this.#waiting[0]!.sizeBytes))) {
      const { sizeBytes, start } = this.#waiting.shift()!;
      this.#usedBytes += sizeBytes;
      start();
    }
    if (this.#waiting.length > 0) this.#lastWaitMs = clock.monotonicMs();
    this.#timer?.cancel();
    if (this.#isClosed)
      for (const [key, entry] of this.#entries) if (entry.value !== undefined) this.#remove(key, entry);
    if (this.#waiting.length > 0 && holdMs > 0) this.#timer = clock.setTimer(holdMs / 4, () => this.#admit());
  }

  /**
   * Evicts entries to make room for `sizeBytes`, released entries first. Returns whether there is enough
   * room.
   */
  #evictFor(sizeBytes: number): boolean {
    const { clock, maxBytes } = this.#options;
    this.#trimReleased();
    const fits = (): boolean => this.#usedBytes === 0 || this.#usedBytes + sizeBytes <= maxBytes;
    for (const untilMs of [-Infinity, clock.monotonicMs()]) {
      for (const [key, entry] of this.#entries) {
        if (fits()) return true;
        if (entry.heldUntilMs <= untilMs) this.#remove(key, entry);
      }
    }
    return fits();
  }

  #trimReleased(): void {
    let { maxReleasedBytes: leftBytes = Infinity } = this.#options;
    if (leftBytes === Infinity) return;
    for (const [key, entry] of [...this.#entries].reverse()) {
      if (entry.heldUntilMs !== -Infinity) continue;
      if (leftBytes <= 0) this.#remove(key, entry);
      leftBytes -= entry.sizeBytes;
    }
  }

  #remove(key: string, { sizeBytes, value }: Entry<V>): void {
    this.#entries.delete(key);
    this.#usedBytes -= sizeBytes;
    if (value !== undefined) this.#options.onEvicted?.(value);
  }
}
