// Traffic windows with a two-part key, such as topic and partition or principal and client id. Clients choose
// some of the names, so the table has a limit. When it is full, the entries with the least traffic are
// removed. New entries also replace those without traffic.

import { TrafficWindow } from './traffic-window.ts';

export interface TrafficEntry<Minor> {
  readonly major: string;
  readonly minor: Minor;
  readonly window: TrafficWindow;
}

/** Maximum length of a name in characters. Longer names are not tracked, which limits the table's memory. */
const MAX_NAME = 1024;
/**
 * Minimum interval between two passes over a full table, in ms. Limits the cost of requests with new names.
 */
const SWEEP_MS = 1000;
/** Minimum interval between two searches for entries without traffic, in ms. */
const IDLE_SWEEP_MS = 60_000;

export class TrafficTable<Minor extends string | number> {
  readonly #limit: number;
  // Nested maps, because a combined key would allocate a string for every request.
  readonly #windows = new Map<string, Map<Minor, TrafficWindow>>();
  #size = 0;
  #sweptAtMs = -Infinity;
  #idleSweptAtMs = -Infinity;

  /** Keeps at most `limit` entries. */
  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Returns undefined if the name is too long, or if the table is full and was swept within the last second.
   */
  window(major: string, minor: Minor, nowMs: number): TrafficWindow | undefined {
    const known = this.#windows.get(major)?.get(minor);
    if (known !== undefined) return known;
    if (major.length > MAX_NAME || (typeof minor === 'string' && minor.length > MAX_NAME)) return undefined;
    this.#removeIdle(nowMs);
    if (this.#size >= this.#limit) this.#sweep(nowMs);
    if (this.#size >= this.#limit) return undefined;
    const window = new TrafficWindow();
    const group = this.#windows.get(major);
    if (group === undefined) this.#windows.set(major, new Map([[minor, window]]));
    else group.set(minor, window);
    this.#size += 1;
    return window;
  }

  *entries(): IterableIterator<TrafficEntry<Minor>> {
    for (const [major, group] of this.#windows) {
      for (const [minor, window] of group) yield { major, minor, window };
    }
  }

  #removeIdle(nowMs: number): void {
    if (nowMs - this.#idleSweptAtMs < IDLE_SWEEP_MS) return;
    this.#idleSweptAtMs = nowMs;
    for (const entry of this.entries()) if (entry.window.bytes(nowMs) === 0) this.#remove(entry);
  }

  /** Removes the half of the entries with the least traffic. */
  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptAtMs < SWEEP_MS) return;
    this.#sweptAtMs = nowMs;
    const byTraffic = Array.from(this.entries(), (entry) => ({ ...entry, bytes: entry.window.bytes(nowMs) }));
    byTraffic.sort((one, other) => other.bytes - one.bytes);
    for (const entry of byTraffic.slice(Math.floor(this.#limit / 2))) this.#remove(entry);
  }

  #remove({ major, minor }: TrafficEntry<Minor>): void {
    const group = this.#windows.get(major)!;
    group.delete(minor);
    if (group.size === 0) this.#windows.delete(major);
    this.#size -= 1;
  }
}
