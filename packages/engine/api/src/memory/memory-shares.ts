// Divides the memory of a node's clients by its use, so that readers cannot lock out writers, nor one client
// the others. The shares only limit: all memory is still charged to the account of a call.

import { MemoryShare, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import { invariant, type TidemarkError } from '@tidemark/core';
import { ownerOf, type Caller } from '../access/caller.ts';

/**
 * The stages in which a node holds records. A stream of the public API keeps its memory while it fetches or
 * appends, so those stages need shares of their own. Otherwise the streams could wait for each other forever.
 */
const DATA_USES = {
  read: 'data for readers and workers',
  fetch: 'fetched batches',
  write: 'records and jobs from writers',
  append: 'batches that are being appended',
} as const;

export type DataUse = keyof typeof DATA_USES;
export type StreamUse = 'read' | 'write';

/** What a handler knows about its call or stream. */
export interface ChargedCall {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
}

/** Each use may take this part of the buffers. */
const DATA_PART = 1 / 4;
/** Records that are not stored yet may take this part of the heap. */
const DATA_HEAP_PART = 1 / 2;
/**
 * Reading streams are admitted only while they leave this part of the heap. The transports keep a sixteenth
 * for light clients, and the rest is for the calls of the client that has the streams.
 */
const ADMISSION_RESERVED_PART = 1 / 8;
/**
 * Accepted streams may grow until only this part is left. With one limit for both, new streams would take the
 * memory that a consumer needs for its next partitions, and so end it.
 */
const RESERVED_PART = 5 / 64;
/**
 * Waiting for data memory is ordinary backpressure. Calls are ended only if the queue has not moved for this
 * long, which exceeds a leader election and the turn of a reader.
 */
const PATIENCE_MS = 5_000;
/**
 * A fetch for the readers on another broker takes about 12 KiB on both brokers while it waits for records.
 * One is admitted for each this many bytes of heap, so together they take at most a quarter of it.
 */
const HEAP_PER_WAITING_FETCH = 48 * 1024;
const MIN_SWEPT_PARTS = 1_000;

export class MemoryShares {
  readonly data: Readonly<Record<DataUse, MemoryShare>>;
  readonly readers: MemoryShare;
  readonly #total: MemoryShare;
  readonly #findNamespace: (caller: Caller) => string | undefined;
  /** The parts of shares, by namespace or owner, and then by share. */
  readonly #parts = new Map<string, Map<MemoryShare, MemoryShare>>();
  #waitingFetchCount = 0;
  #sweepAtCount = MIN_SWEPT_PARTS;

  constructor({ total }: NodeMemory, findNamespace: (caller: Caller) => string | undefined) {
    const limits = {
      heapBytes: Math.floor(total.limits.heapBytes * DATA_HEAP_PART),
      bufferBytes: Math.floor(total.limits.bufferBytes * DATA_PART),
    };
    const share = (use: DataUse) => new MemoryShare(DATA_USES[use], limits, { patienceMs: PATIENCE_MS });
    this.data = {
      read: share('read'),
      fetch: share('fetch'),
      write: share('write'),
      append: share('append'),
    };
    const readers: MemoryShare = new MemoryShare('reading streams, beside other clients and a reserve', {
      get heapBytes() {
        const { maxBytes, usedBytes } = total.heap;
        return Math.max(
          readers.heap.usedBytes,
          maxBytes * (1 - RESERVED_PART) - usedBytes + readers.heap.usedBytes,
        );
      },
      bufferBytes: Infinity,
    });
    this.readers = readers;
    this.#total = total;
    this.#findNamespace = findNamespace;
  }

  /**
   * Returns the shares for a caller's records. A namespace, or else an owner, may hold as much as it leaves
   * free.
   */
  forData(caller: Caller, use: DataUse): readonly [part: MemoryShare, whole: MemoryShare] {
    const namespace = this.#findNamespace(caller);
    const whole = this.data[use];
    return [this.#part(whole, namespace === undefined ? ownerOf(caller) : `namespace ${namespace}`), whole];
  }

  /** Returns the shares for the state of a caller's streams. Only namespaces are limited to a part of it. */
  forStream(caller: Caller, use: StreamUse): readonly MemoryShare[] {
    const namespace = this.#findNamespace(caller);
    const shares = use === 'read' ? [this.readers] : [];
    return namespace === undefined ? shares : [this.#part(this.#total, `namespace ${namespace}`), ...shares];
  }

  /** Returns THROTTLING_QUOTA_EXCEEDED if a reading stream that is not accepted yet may not take `bytes`. */
  admissionError({ node }: MemoryAccount, bytes: number): TidemarkError | undefined {
    const { maxBytes, usedBytes } = this.#total.heap;
    if (usedBytes + bytes <= maxBytes * (1 - ADMISSION_RESERVED_PART)) return undefined;
    const marginBytes = Math.ceil(maxBytes * (ADMISSION_RESERVED_PART - RESERVED_PART));
    return node.refuse(this.readers.heap, bytes + marginBytes);
  }

  /**
   * Opens an account below that of `call`, for records that take these amounts. If they exceed the share by
   * themselves, only the node's total limits them.
   */
  openData({ caller, memory }: ChargedCall, use: DataUse, heapBytes = 0, bufferBytes = 0): MemoryAccount {
    const { limits } = this.data[use];
    const fits = heapBytes <= limits.heapBytes && bufferBytes <= limits.bufferBytes;
    return memory.open({ shares: fits ? this.forData(caller, use) : undefined });
  }

  /**
   * Returns true if another fetch between brokers may wait for records. The caller must then call
   * `endWaitingFetch`. Without this limit, idle partitions could keep all others from being read.
   */
  tryBeginWaitingFetch(): boolean {
    if (this.#waitingFetchCount >= this.#total.heap.maxBytes / HEAP_PER_WAITING_FETCH) return false;
    this.#waitingFetchCount += 1;
    return true;
  }

  endWaitingFetch(): void {
    invariant(this.#waitingFetchCount > 0, 'only an admitted fetch stops waiting');
    this.#waitingFetchCount -= 1;
  }

  #part(whole: MemoryShare, holder: string): MemoryShare {
    let parts = this.#parts.get(holder);
    if (parts === undefined) {
      if (this.#parts.size >= this.#sweepAtCount) this.#sweep();
      this.#parts.set(holder, (parts = new Map<MemoryShare, MemoryShare>()));
    }
    let part = parts.get(whole);
    if (part === undefined) {
      const name = `${whole.name} (${holder} may use as much as it leaves free)`;
      parts.set(whole, (part = new MemoryShare(name, whole.limits, { whole, patienceMs: whole.patienceMs })));
    }
    return part;
  }

  /**
   * An idle stream may still refer to a removed part. Its holder then has two, which `whole` still limits.
   */
  #sweep(): void {
    const isUnused = ({ heap, buffers }: MemoryShare): boolean => heap.usedBytes + buffers.usedBytes === 0;
    for (const [holder, parts] of this.#parts)
      if ([...parts.values()].every(isUnused)) this.#parts.delete(holder);
    this.#sweepAtCount = Math.max(MIN_SWEPT_PARTS, 2 * this.#parts.size);
  }
}
