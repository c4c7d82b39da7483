// The memory of the records of one request, from their arrival until each of them has an outcome.

import { BufferLease, occupiedBytesOf } from '@tidemark/core';
import type { NewRecordOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import type { ReleaseMemory } from '../../memory/memory-part.ts';
import type { NodeContext } from '../../node-context.ts';
import { maxPackedBytes } from './new-records.ts';

/** Estimated heap overhead of a request, and of each record or header. */
const REQUEST_BYTES = 4 * 1024;
const ITEM_BYTES = 512;
/**
 * `moveToThrottled` ignores smaller requests, because the fixed charge for a throttled request would exceed
 * their own size.
 */
const MIN_MOVED_BYTES = 32 * 1024;

type Context = Pick<NodeContext, 'quotas' | 'streamMemory'>;

/**
 * Returns the first key, value or header value of the records. Any one identifies the receive buffer, because
 * all are views into the same message.
 */
function findMessageView(records: readonly NewRecordOutput[]): Uint8Array | undefined {
  for (const { key, value, headers } of records) {
    const view = value ?? key ?? headers.find((header) => header.value !== undefined)?.value;
    if (view !== undefined) return view;
  }
  return undefined;
}

/**
 * Estimates the memory that the records occupy. Keys and values are views that pin the whole receive buffer,
 * so the buffer's size counts if it is larger than the content.
 */
export function writeMemoryBytes(records: readonly NewRecordOutput[]): number {
  let contentBytes = 0;
  let items = records.length;
  const view = findMessageView(records);
  for (const record of records) {
    contentBytes += maxPackedBytes(record);
    items += record.headers.length;
  }
  return REQUEST_BYTES + items * ITEM_BYTES + Math.max(contentBytes, view ? occupiedBytesOf(view) : 0);
}

export class WriteMemory {
  readonly bytes: number;
  readonly #context: Context;
  /** Keeps the pooled buffer that holds the records from being reused. */
  readonly #lease = new BufferLease();
  #release: ReleaseMemory | undefined;
  #state: 'waiting' | 'granted' | 'throttled' | 'released' = 'waiting';

  /**
   * Reserves memory for the records. If none is free, `isWaiting` is true until `onGranted` is called. Throws
   * THROTTLING_QUOTA_EXCEEDED if there is no room even for a waiting request.
   */
  constructor(context: Context, caller: Caller, records: readonly NewRecordOutput[], onGranted: () => void) {
    const { streamMemory } = context;
    this.#context = context;
    this.bytes = writeMemoryBytes(records);
    this.#release = streamMemory.tryReserve(caller, this.bytes, 'write');
    if (this.#release === undefined) this.#wait(caller, onGranted);
    else this.#state = 'granted';
    const view = findMessageView(records);
    if (view !== undefined) this.#lease.retain(view);
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting';
  }

  /**
   * Moves the request to the memory for throttled requests, if it fits, so that it delays no other client.
   */
  moveToThrottled(): void {
    if (this.#state !== 'granted' || this.bytes < MIN_MOVED_BYTES) return;
    const release = this.#context.quotas.hold(this.bytes);
    if (release === undefined) return;
    this.#release?.();
    this.#release = release;
    this.#state = 'throttled';
  }

  /**
   * Releases the reservation and the pooled buffer. The keys and values of the records must not be read
   * afterwards.
   */
  release(): void {
    this.#lease.release();
    this.#release?.();
    this.#release = undefined;
    this.#state = 'released';
  }

  #wait(caller: Caller, onGranted: () => void): void {
    const { streamMemory } = this.#context;
    // A waiting request is already in memory, so it counts like an open stream of its size.
    const leave = streamMemory.admit(caller, this.bytes, 'write');
    const cancel = streamMemory.wait(caller, this.bytes, 'write', (release) => {
      leave();
      this.#release = release;
      this.#state = 'granted';
      onGranted();
    });
    this.#release = () => {
      cancel();
      leave();
    };
  }
}
