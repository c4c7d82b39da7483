// Flow control: decides whether a client gets another record. Both limits can be exceeded by one record, so that large ones are delivered.

import { RetainedMemory, type RetainedRecord } from './retained-memory.ts';
import { MEMORY_PER_STREAM_BYTES } from './gateway-memory.ts';

const MAX_HELD_BYTES = MEMORY_PER_STREAM_BYTES / 2;

export class FlowControlCredit {
  readonly #maxRecords: number;
  readonly #onLastRecord: (() => void) | undefined;
  readonly #memory = new RetainedMemory();
  #records = 0;
  #onSpaceAvailable: (() => void) | undefined;
  #isClosed = false;

  /** `onLastRecord` is called when the client gets the last record that `maxRecords` allows. */
  constructor(maxRecords: number, onLastRecord?: () => void) {
    this.#maxRecords = maxRecords;
    this.#onLastRecord = onLastRecord;
  }

  /** Resolves when there may be another record, or after `close`. Only one call may be pending. */
  available(): Promise<void> {
    if (this.#isClosed || this.#hasSpace) return Promise.resolve();
    return new Promise((resolve) => (this.#onSpaceAvailable = resolve));
  }

  /** The client gets a record. Call `finished` when it is done with it, and `freed` when this process no longer needs its bytes. */
  use(record: RetainedRecord): void {
    this.#records += 1;
    this.#memory.hold(record);
    if (this.#records === this.#maxRecords) this.#onLastRecord?.();
  }

  finished(records: number): void {
    this.#records -= records;
    this.#check();
  }

  freed(record: RetainedRecord): void {
    this.#memory.release(record);
    this.#check();
  }

  close(): void {
    this.#isClosed = true;
    this.#check();
  }

  get #hasSpace(): boolean {
    return this.#records < this.#maxRecords && this.#memory.bytes < MAX_HELD_BYTES;
  }

  #check(): void {
    if (!this.#isClosed && !this.#hasSpace) return;
    this.#onSpaceAvailable?.();
    this.#onSpaceAvailable = undefined;
  }
}
