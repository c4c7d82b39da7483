// The checkers' view of one incarnation of a replica: its role and log, updated from observer events. Only
// `ClusterChecks` modifies it. `Checker` defines whether this happens before or after each check.

import { type Term } from '@tidemark/core';
import { replicaName, type ReplicaKey, type Role } from '@tidemark/raft';
import { type LogChainLink } from './log-history.ts';

export class ReplicaView {
  readonly key: ReplicaKey;
  readonly incarnation: number;
  readonly name: string;
  role: Role = 'observer';
  term = 0 as Term;
  /** The last entry of the log in memory. */
  tip: LogChainLink;
  /** The last entry that the replica knows to be committed. */
  committed: LogChainLink;
  /** Entries after `committed`, oldest first, starting at `#head`. */
  #pending: LogChainLink[] = [];
  #head = 0;

  constructor(key: ReplicaKey, incarnation: number, origin: LogChainLink) {
    this.key = key;
    this.incarnation = incarnation;
    this.name = `${replicaName(key)}/${incarnation}`;
    this.tip = origin;
    this.committed = origin;
  }

  /** Replaces the log. Everything up to `committed` is known to be committed. */
  restart(tip: LogChainLink, committed: LogChainLink): void {
    this.tip = tip;
    this.committed = committed;
    this.#pending = [];
    this.#head = 0;
    for (let at: LogChainLink | undefined = tip; at !== undefined && at !== committed; at = at.previous) {
      this.#pending.push(at);
    }
    this.#pending.reverse();
  }

  push(link: LogChainLink): void {
    this.tip = link;
    this.#pending.push(link);
  }

  /** Removes the entries that end above `endOffset`. Returns false if this would remove committed entries. */
  truncate(endOffset: number): boolean {
    while (this.#pending.length > this.#head && this.#pending.at(-1)!.endOffset > endOffset)
      this.#pending.pop();
    this.tip = this.#pending.length > this.#head ? this.#pending.at(-1)! : this.committed;
    return this.tip.endOffset === endOffset;
  }

  /** Commits and returns the next entry if it ends at or below `endOffset`. */
  commitNext(endOffset: number): LogChainLink | undefined {
    const next = this.#pending[this.#head];
    if (next === undefined || next.endOffset > endOffset) return undefined;
    this.#head++;
    this.committed = next;
    if (this.#head > 1_000) {
      this.#pending.splice(0, this.#head);
      this.#head = 0;
    }
    return next;
  }
}
