// Remembers at which offset a leader has redirected a consumer. If the consumer returns with the same offset,
// it could not read from the follower, for a reason that the leader may not know: a damaged batch, outdated
// metadata, or an address that the consumer cannot reach.

import { RecentMap, type Clock, type Offset } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ReaderLocation } from '../requests.ts';

/**
 * How long a redirect is remembered. This is longer than the request timeouts of clients, and shorter than
 * the 5 minutes after which they return to the leader anyway.
 */
const EXPIRY_MS = 90_000;
/** Limits the entries, so that they take at most 15 MB together. */
const MAX_ENTRIES = 20_000;
const MAX_KEY_LENGTH = 256;

export class RecentRedirects {
  readonly #clock: Clock;
  readonly #entries = new RecentMap<string, { readonly offset: Offset; readonly atMs: number }>(
    MAX_ENTRIES,
    ({ atMs }) => this.#clock.monotonicMs() - atMs >= EXPIRY_MS,
  );

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records a redirect, or returns false if the consumer was recently redirected at the same offset. If two
   * consumers have the same rack and client name, one may be mistaken for the other, which only costs one
   * read from the leader.
   */
  tryAdd(
    { topicId, index, leaderEpoch }: Partition,
    { rack, client }: ReaderLocation,
    offset: Offset,
  ): boolean {
    const reader = `${rack}/${client}`.slice(0, MAX_KEY_LENGTH);
    // `join` copies the characters, so that the key does not keep a long client ID in memory.
    const key = [topicId, index, leaderEpoch, reader].join('/');
    const atMs = this.#clock.monotonicMs();
    const last = this.#entries.get(key);
    if (last?.offset === offset && atMs - last.atMs < EXPIRY_MS) return false;
    this.#entries.set(key, { offset, atMs });
    return true;
  }
}
