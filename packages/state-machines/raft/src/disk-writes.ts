// Tracks which log changes were handed to the driver and which of them are on disk. An entry that is
// truncated while it is being written does not count as persisted, even if the same offsets are appended
// again.

import { invariant, type Offset } from '@tidemark/core';
import type { RaftLog } from './raft-log.ts';
import type { InstallSnapshot, Ready } from './ready.ts';

export class DiskWrites {
  readonly #log: RaftLog;
  /** Entries below this offset were handed to the driver. */
  #handed: Offset;
  #truncateTo: Offset | undefined;
  #install: InstallSnapshot | undefined;
  /**
   * The writes that the driver has taken but not yet persisted, oldest first. `upTo` is the log end offset
   * that each write makes durable.
   */
  #writing: { readonly ready: Ready; readonly upTo: Offset }[] = [];

  constructor(log: RaftLog) {
    this.#log = log;
    this.#handed = log.endOffset;
  }

  /** The log was truncated to `from`. */
  truncated(from: Offset): void {
    this.#writing = this.#writing.map((each) => (each.upTo > from ? { ...each, upTo: from } : each));
    if (this.#handed <= from) return;
    this.#handed = from;
    this.#truncateTo = Math.min(this.#truncateTo ?? Infinity, from) as Offset;
  }

  /** The log was replaced by a snapshot. */
  replaced(install: InstallSnapshot): void {
    this.#writing = [];
    this.#handed = install.snapshot.endOffset;
    this.#truncateTo = undefined;
    this.#install = install;
  }

  /** Returns the next log changes to write, with entries below `upTo`. */
  next(upTo: Offset): Pick<Ready, 'install' | 'truncateTo' | 'entries' | 'position'> {
    const entries = this.#log.slice(this.#handed, upTo, Infinity);
    invariant(entries !== 'onDisk', 'entries stay in memory until they are written', {
      handed: this.#handed,
    });
    const endOffset = entries.at(-1)?.endOffset ?? this.#handed;
    const position = { endOffset, term: this.#log.termAt(endOffset) ?? this.#log.end.term };
    const next = { install: this.#install, truncateTo: this.#truncateTo, entries, position };
    this.#handed = endOffset;
    this.#install = undefined;
    this.#truncateTo = undefined;
    return next;
  }

  taken(ready: Ready): void {
    const { install, truncateTo, entries, position } = ready;
    if (install === undefined && truncateTo === undefined && entries.length === 0) return;
    this.#writing.push({ ready, upTo: position.endOffset });
  }

  /**
   * Marks `ready` and everything taken before it as persisted. Returns whether the stable offset advanced.
   */
  persisted(ready: Ready): boolean {
    const at = this.#writing.findIndex((writing) => writing.ready === ready);
    if (at < 0) return false;
    const { upTo } = this.#writing[at]!;
    this.#writing.splice(0, at + 1);
    return this.#log.stableTo(upTo);
  }
}
