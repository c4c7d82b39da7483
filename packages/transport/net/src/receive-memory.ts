// Limits the memory for the incomplete messages of other nodes. It is separate from the accounts of clients,
// so that client traffic cannot block Raft or replication. At the limit, the largest connection of the
// address with the most memory is closed. No message ever waits for memory, so incomplete ones cannot block
// each other.

import { BufferPool } from '@tidemark/core';

/** The memory of one call. `abandon` ends the call, which must call `end` immediately or later. */
export interface ReceiveAllocation {
  readonly address: string;
  /** The same object for all calls on a connection. */
  readonly connection: object;
  abandon(): void;
}

class Holder<Key> {
  readonly of = new Map<Key, number>();

  add(key: Key, bytes: number): void {
    const sum = (this.of.get(key) ?? 0) + bytes;
    if (sum > 0) this.of.set(key, sum);
    else this.of.delete(key);
  }

  /** Returns the key with the most memory among the matching keys. */
  largest(among: (key: Key) => boolean): Key | undefined {
    let found: Key | undefined;
    let most = 0;
    for (const [key, bytes] of this.of) {
      if (bytes <= most || !among(key)) continue;
      found = key;
      most = bytes;
    }
    return found;
  }
}

const ALL = (): boolean => true;

export class ReceiveMemory {
  /** The pool of buffers in which incoming messages are assembled. */
  readonly buffers: BufferPool;
  readonly #limitBytes: number;
  readonly #addresses = new Holder<string>();
  readonly #connections = new Holder<object>();
  readonly #calls = new Holder<ReceiveAllocation>();
  readonly #addressOf = new WeakMap<object, string>();
  #usedBytes = 0;
  #abandoned = 0;

  constructor(limitBytes: number, buffers = new BufferPool()) {
    this.buffers = buffers;
    this.#limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get limitBytes(): number {
    return this.#limitBytes;
  }

  /** Number of calls that were ended at the limit. */
  get abandonedCount(): number {
    return this.#abandoned;
  }

  /**
   * Sets the memory that the call holds now, in bytes. If that exceeds the limit, ends the largest calls,
   * which can include this one.
   */
  hold(call: ReceiveAllocation, bytes: number): void {
    const addedBytes = bytes - (this.#calls.of.get(call) ?? 0);
    if (addedBytes === 0) return;
    this.#addressOf.set(call.connection, call.address);
    this.#usedBytes += addedBytes;
    this.#calls.add(call, addedBytes);
    this.#connections.add(call.connection, addedBytes);
    this.#addresses.add(call.address, addedBytes);
    while (addedBytes > 0 && this.#usedBytes > this.#limitBytes) {
      const address = this.#addresses.largest(ALL);
      const connection = this.#connections.largest((each) => this.#addressOf.get(each) === address);
      const largest = this.#calls.largest((each) => each.connection === connection);
      if (largest === undefined) return;
      this.#abandoned += 1;
      this.end(largest);
      largest.abandon();
    }
  }

  /** Releases all memory of the call. */
  end(call: ReceiveAllocation): void {
    this.hold(call, 0);
  }
}
