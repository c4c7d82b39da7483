// Limits the memory for incoming requests over all connections: incomplete messages, decompressed messages, and complete ones that no
// handler has read yet. At the limit, the largest call is ended: first the address with the most memory is determined, then its largest
// connection, then the largest call. Clients with typical requests are therefore not affected. No call ever waits for memory, so that
// incomplete messages cannot block each other.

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
  /** Where the messages are assembled. gRPC responses are framed there too. */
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

  /** Adds or, if negative, releases memory. Above the limit, ends the largest calls, which can include this one. */
  change(call: ReceiveAllocation, bytes: number): void {
    if (bytes === 0) return;
    this.#addressOf.set(call.connection, call.address);
    this.#add(call, bytes);
    while (bytes > 0 && this.#usedBytes > this.#limitBytes) {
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
    const held = this.#calls.of.get(call);
    if (held !== undefined) this.#add(call, -held);
  }

  #add(call: ReceiveAllocation, bytes: number): void {
    this.#usedBytes += bytes;
    this.#calls.add(call, bytes);
    this.#connections.add(call.connection, bytes);
    this.#addresses.add(call.address, bytes);
  }
}
