// The memory of the records of one request, from their arrival until each of them has an outcome.

import type { MemoryAccount, MemoryBytes } from '@tidemark/async';
import { BufferLease, occupiedBytesOf, type TidemarkError } from '@tidemark/core';
import type { NewRecordOutput } from '@tidemark/messages';
import type { ChargedCall } from '../../memory/memory-shares.ts';
import type { NodeContext } from '../../node-context.ts';
import { maxPackedBytes } from './new-records.ts';

/** The heap of a request, and of each record or header with its receipt. */
const REQUEST_BYTES = 4 * 1024;
const ITEM_BYTES = 512;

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

export class WriteMemory implements MemoryBytes {
  readonly heapBytes: number;
  readonly bufferBytes: number;
  /**
   * Undefined if memory was free. Otherwise resolves with true when it is, or with false if the call ends
   * first.
   */
  readonly granted: Promise<boolean> | undefined;
  readonly #callMemory: MemoryAccount;
  readonly #account: MemoryAccount;
  /** Keeps the pooled buffer that holds the records from being reused. */
  readonly #lease = new BufferLease();
  #state: 'waiting' | 'granted' | 'released' = 'granted';

  /**
   * Charges the records and the batches into which they will be packed, also beyond the end of the call. The
   * transport charges a unary request, but a message of a stream only until it is accepted. So for a stream,
   * this charge includes the receive buffer that the keys and values pin.
   */
  constructor(
    { memoryShares }: Pick<NodeContext, 'memoryShares'>,
    call: ChargedCall,
    records: readonly NewRecordOutput[],
    source: 'call' | 'stream',
  ) {
    let packedBytes = 0;
    let items = records.length;
    for (const record of records) {
      packedBytes += maxPackedBytes(record);
      items += record.headers.length;
    }
    const view = findMessageView(records);
    const messageBytes = Math.max(packedBytes, view ? occupiedBytesOf(view) : 0);
    this.heapBytes = REQUEST_BYTES + items * ITEM_BYTES;
    this.bufferBytes = packedBytes + (source === 'stream' ? messageBytes : 0);
    this.#callMemory = call.memory;
    this.#account = memoryShares.openData(call, 'write', this.heapBytes, this.bufferBytes);
    call.memory.hold();
    if (view !== undefined) this.#lease.retain(view);
    if (!this.#account.tryCharge(this.heapBytes, this.bufferBytes)) this.granted = this.#wait();
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting';
  }

  /** Returns the THROTTLING_QUOTA_EXCEEDED for a caller that cannot wait any longer. */
  shortageError(): TidemarkError {
    return this.#account.shortageError(this.heapBytes, this.bufferBytes);
  }

  /**
   * Releases the records, whose keys and values must not be read afterwards. Their receipts stay charged
   * until `close` or the end of the call. Idempotent.
   */
  release(): void {
    if (this.#state === 'released') return;
    if (this.#state === 'waiting') this.#account.close();
    else this.#account.release(0, this.bufferBytes);
    this.#state = 'released';
    this.#lease.release();
    this.#callMemory.unhold();
  }

  close(): void {
    this.release();
    this.#account.close();
  }

  async #wait(): Promise<boolean> {
    this.#state = 'waiting';
    const isGranted = (await this.#account.wait(this.heapBytes, this.bufferBytes)) && this.isWaiting;
    if (isGranted) this.#state = 'granted';
    return isGranted;
  }
}
