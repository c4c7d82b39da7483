// A two-level map (owner, key) with uncommitted changes, e.g. the offsets of groups. Writers see the latest
// state, readers only committed state, and failed writes can be reverted. Kafka's coordinator uses timeline
// data structures for the same purpose.
//
// Contract: offsets increase with each write. `latest` and `committed` are equal once the high watermark has
// passed the last write.

import { invariant } from '../invariant.ts';
import { stringBytes } from '../stored-state.ts';

interface Change<V> {
  readonly offset: number;
  readonly owner: string;
  readonly key: string;
  readonly value: V | undefined;
  readonly previous: V | undefined;
}

type Layer<V> = Map<string, Map<string, V>>;
const NONE: ReadonlyMap<string, never> = new Map<string, never>();
/** A key has an entry in both layers. The table of a map can be half empty. */
const KEY_BYTES = 2 * 56;
/** An owner also has a map of its own in both layers. */
const OWNER_BYTES = KEY_BYTES + 2 * 160;

export class TimelineMap<V> {
  readonly #latest: Layer<V> = new Map<string, Map<string, V>>();
  readonly #committed: Layer<V> = new Map<string, Map<string, V>>();
  readonly #sizeOf: (value: V, key: string) => number;
  #pending: Change<V>[] = [];
  #sizeBytes = 0;

  /** `sizeOf` returns the bytes of heap for a value and its key, which must not change while it is stored. */
  constructor(sizeOf: (value: V, key: string) => number) {
    this.#sizeOf = sizeOf;
  }

  /** The memory of the latest state, once it is committed. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  latest(owner: string): ReadonlyMap<string, V> {
    return this.#latest.get(owner) ?? NONE;
  }

  committed(owner: string): ReadonlyMap<string, V> {
    return this.#committed.get(owner) ?? NONE;
  }

  latestOwners(): IterableIterator<string> {
    return this.#latest.keys();
  }

  committedOwners(): IterableIterator<string> {
    return this.#committed.keys();
  }

  /** Sets a value; `undefined` removes the key. */
  set(offset: number, owner: string, key: string, value: V | undefined): void {
    const last = this.#pending.at(-1);
    invariant(last === undefined || last.offset <= offset, 'a record is replayed out of order', { offset });
    const previous = this.latest(owner).get(key);
    this.#pending.push({ offset, owner, key, value, previous });
    this.#replace(owner, key, previous, value);
  }

  /** Commits all changes below the high watermark. */
  commit(highWatermark: number): void {
    let count = 0;
    for (const { offset, owner, key, value } of this.#pending) {
      if (offset >= highWatermark) break;
      put(this.#committed, owner, key, value);
      count++;
    }
    if (count > 0) this.#pending = this.#pending.slice(count);
  }

  /** Reverts all changes from `endOffset` on. Returns the affected owners. */
  revertTo(endOffset: number): ReadonlySet<string> {
    const owners = new Set<string>();
    for (let last = this.#pending.at(-1); last !== undefined && last.offset >= endOffset;) {
      this.#replace(last.owner, last.key, last.value, last.previous);
      owners.add(last.owner);
      this.#pending.pop();
      last = this.#pending.at(-1);
    }
    return owners;
  }

  #replace(owner: string, key: string, previous: V | undefined, value: V | undefined): void {
    const ownerCount = this.#latest.size;
    put(this.#latest, owner, key, value);
    // Each layer can have its own copy of the owner's name.
    this.#sizeBytes += (this.#latest.size - ownerCount) * (OWNER_BYTES + 2 * stringBytes(owner));
    if (previous !== undefined) this.#sizeBytes -= KEY_BYTES + this.#sizeOf(previous, key);
    if (value !== undefined) this.#sizeBytes += KEY_BYTES + this.#sizeOf(value, key);
  }
}

function put<V>(layer: Layer<V>, owner: string, key: string, value: V | undefined): void {
  const entries = layer.get(owner);
  if (value === undefined) {
    entries?.delete(key);
    if (entries?.size === 0) layer.delete(owner);
  } else if (entries === undefined) layer.set(owner, new Map([[key, value]]));
  else entries.set(key, value);
}
