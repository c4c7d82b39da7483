// The memory of the records of one request, from their arrival until each of them has an outcome.

import { BufferLease, occupiedBytesOf } from '@tidemark/core';
import type { NewRecordOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import type { ReleaseMemory } from '../../memory/memory-part.ts';
import type { NodeContext } from '../../node-context.ts';
import { maxPackedBytes } from './new-records.ts';

/** Estimates for the objects of a request, and for those of a record or header. */
const REQUEST_BYTES = 4 * 1024;
const ITEM_BYTES = 512;
/** Smaller requests stay where they are while they are throttled, because a move would cost more than they do. */
const MIN_MOVED_BYTES = 32 * 1024;

type Context = Pick<NodeContext, 'quotas' | 'streamMemory'>;

/** Returns any bytes of the records. All of them are views of the same message. */
function findMessageView(records: readonly NewRecordOutput[]): Uint8Array | undefined {
  for (const { key, value, headers } of records) {
    const view = value ?? key ?? headers.find((header) => header.value !== undefined)?.value;
    if (view !== undefined) return view;
  }
  return undefined;
}

/** Keys and values are views, which keep the whole message in memory even if it is mostly padding. */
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
  /** Keeps a borrowed message valid. */
  readonly #lease = new BufferLease();
  #release: ReleaseMemory | undefined;
  #state: 'waiting' | 'granted' | 'throttled' | 'released' = 'waiting';

  /** Calls `onGranted` later if the request has to wait. Throws THROTTLING_QUOTA_EXCEEDED if it cannot wait. */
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

  /** Moves the request to the memory for throttled requests, if it fits, so that it delays no other client. */
  moveToThrottled(): void {
    if (this.#state !== 'granted' || this.bytes < MIN_MOVED_BYTES) return;
    const release = this.#context.quotas.hold(this.bytes);
    if (release === undefined) return;
    this.#release?.();
    this.#release = release;
    this.#state = 'throttled';
  }

  /** The keys and values of the records must not be read afterwards. */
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
