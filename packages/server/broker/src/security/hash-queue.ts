// Limits the hashing of passwords, which any client can ask for and which shares Node's thread pool with the
// disk. Contract: calls with the same password share one hash, and addresses take turns.

import { Semaphore } from '@tidemark/async';

const MAX_RUNNING = 2;
/**
 * Maximum number of pending hashes for one client address. A hash takes a few milliseconds, so the last entry
 * of a full queue waits for several seconds.
 */
const MAX_HASHES_PER_ADDRESS = 1_000;
const MAX_WAITING_CALLS = 10_000;

interface AddressQueue {
  readonly turn: Semaphore;
  length: number;
}

export class HashQueue<Result> {
  readonly #threads = new Semaphore(MAX_RUNNING);
  readonly #pending = new Map<string, Promise<Result>>();
  readonly #addresses = new Map<string, AddressQueue>();
  #waitingCalls = 0;

  /** `digest` identifies the user and the password. Returns undefined if the queue is full. */
  run(digest: string, address: string, hash: () => Promise<Result>): Promise<Result> | undefined {
    if (this.#waitingCalls >= MAX_WAITING_CALLS) return undefined;
    const result = this.#pending.get(digest) ?? this.#enqueue(digest, address, hash);
    if (result === undefined) return undefined;
    this.#waitingCalls += 1;
    return result.finally(() => {
      this.#waitingCalls -= 1;
    });
  }

  #enqueue(digest: string, address: string, hash: () => Promise<Result>): Promise<Result> | undefined {
    const queue = this.#addresses.get(address) ?? { turn: new Semaphore(1), length: 0 };
    if (queue.length >= MAX_HASHES_PER_ADDRESS) return undefined;
    queue.length += 1;
    this.#addresses.set(address, queue);
    const result = queue.turn
      .run(() => this.#threads.run(hash))
      .finally(() => {
        this.#pending.delete(digest);
        queue.length -= 1;
        if (queue.length === 0) this.#addresses.delete(address);
      });
    this.#pending.set(digest, result);
    return result;
  }
}
