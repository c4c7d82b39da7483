// An aborted transaction as stored in `.txnindex` files (Kafka's AbortedTxn, version 0): version int16,
// producer id int64, first offset int64, last offset int64, last stable offset int64.

import { readInt16, readInt64, writeInt16, writeInt64 } from '@tidemark/core';

export interface AbortedTransaction {
  readonly producerId: number;
  /** Offset of its first record in this partition. */
  readonly firstOffset: number;
  /** Offset of the abort marker. */
  readonly lastOffset: number;
  /** All transactions that begin below this offset had ended when the marker was written. */
  readonly lastStableOffset: number;
}

export const ABORTED_TRANSACTION_BYTES = 34;
const VERSION = 0;
const LAST_OFFSET_AT = 18;

export function writeAbortedTransaction(bytes: Uint8Array, at: number, aborted: AbortedTransaction): void {
  writeInt16(bytes, at, VERSION);
  writeInt64(bytes, at + 2, aborted.producerId);
  writeInt64(bytes, at + 10, aborted.firstOffset);
  writeInt64(bytes, at + LAST_OFFSET_AT, aborted.lastOffset);
  writeInt64(bytes, at + 26, aborted.lastStableOffset);
}

export function readAbortedTransaction(bytes: Uint8Array, at: number): AbortedTransaction {
  return {
    producerId: readInt64(bytes, at + 2),
    firstOffset: readInt64(bytes, at + 10),
    lastOffset: readInt64(bytes, at + LAST_OFFSET_AT),
    lastStableOffset: readInt64(bytes, at + 26),
  };
}

/** The offset of the abort marker, without reading the other fields. */
export const lastOffsetAt = (bytes: Uint8Array, at: number): number => readInt64(bytes, at + LAST_OFFSET_AT);

/** Whether the entry can follow one whose marker is at `previous` in the index of a segment. */
export function isValidAbortedEntry(bytes: Uint8Array, at: number, previous: number): boolean {
  if (readInt16(bytes, at) !== VERSION) return false;
  const { firstOffset, lastOffset, lastStableOffset } = readAbortedTransaction(bytes, at);
  const isOrdered = firstOffset >= 0 && firstOffset < lastOffset && lastOffset > previous;
  return isOrdered && Number.isSafeInteger(lastOffset) && lastStableOffset <= lastOffset + 1;
}
