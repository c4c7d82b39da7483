// The voter sets in the log. The newest one is in effect, committed or not. If it is truncated, the previous
// one takes effect again (Raft thesis, 4.1).

import { invariant, type Offset } from '@tidemark/core';
import type { Entry } from './entry.ts';
import type { VoterSet } from './replica.ts';
import { decodeVoters } from './voters-codec.ts';

interface VotersAt {
  /** End offset of the `voters` entry, or of the snapshot that contained the set. */
  readonly endOffset: Offset;
  readonly voters: VoterSet;
}

export class VoterHistory {
  #sets: VotersAt[];

  constructor(voters: VoterSet, endOffset: Offset) {
    this.#sets = [{ voters, endOffset }];
  }

  get current(): VoterSet {
    return this.#sets.at(-1)!.voters;
  }

  /** The set before the current one, if it is still kept. */
  get previous(): VoterSet | undefined {
    return this.#sets.at(-2)?.voters;
  }

  /** End offset of the current set's entry. The set is committed once this offset is. */
  get endOffset(): Offset {
    return this.#sets.at(-1)!.endOffset;
  }

  /** The voters in effect at `offset`. */
  asOf(offset: Offset): VoterSet {
    return (this.#sets.findLast(({ endOffset }) => endOffset <= offset) ?? this.#sets[0]!).voters;
  }

  /** Returns whether the voters changed. */
  appended({ kind, payload, endOffset }: Entry): boolean {
    if (kind !== 'voters') return false;
    const decoded = decodeVoters(payload);
    invariant(decoded.ok, 'the voters in the log can be read', { endOffset });
    invariant(endOffset > this.endOffset, 'voter sets are in log order', { endOffset });
    this.#sets.push({ voters: decoded.voters, endOffset });
    return true;
  }

  truncated(offset: Offset): boolean {
    const before = this.#sets.length;
    while (this.#sets.length > 1 && this.#sets.at(-1)!.endOffset > offset) this.#sets.pop();
    return this.#sets.length < before;
  }

  restarted(voters: VoterSet, endOffset: Offset): void {
    this.#sets = [{ voters, endOffset }];
  }

  /** Drops sets that are no longer needed because `asOf` is only called for `offset` or above. */
  forgetBefore(offset: Offset): void {
    while (this.#sets.length > 1 && this.#sets[1]!.endOffset <= offset) this.#sets.shift();
  }
}
