// The rules by which the transports of all protocols charge connections, calls and requests.

import { TidemarkError } from '@tidemark/core';
import type { MemoryAccount, MemoryBytes } from './memory-account.ts';

/**
 * The part of the node's total that a client may use for each purpose only if another client is much heavier
 * (see `MemoryAccount.demand`). A node that fills up therefore refuses new connections first and new calls
 * next, and still has room for the calls that it has accepted.
 */
export const RESERVED_PARTS = {
  connection: 1 / 8,
  call: 1 / 16,
  refusal: 1 / 32,
  largeRequest: 1 / 4,
} as const;

/**
 * The price of a gRPC call or a Kafka connection includes a request and a response of this size, so that
 * heartbeats and acknowledgements pass a full node.
 */
export const SMALL_MESSAGE: MemoryBytes = { heapBytes: 2048, bufferBytes: 1024 };
/** The objects around a chunk or a message that waits to be read or written, which may have a single byte. */
export const CHUNK_HEAP_BYTES = 512;
const LARGE_REQUEST_BYTES = 64 * 1024;

/** Returns the `reservedPart` for a call or connection that holds `bytes` of received data. */
export const reservedForRequests = (bytes: number): number =>
  bytes > LARGE_REQUEST_BYTES ? RESERVED_PARTS.largeRequest : 0;

/** Charges memory that a connection cannot do without. Ends the account and returns false if that fails. */
export function demandOrEnd(
  account: MemoryAccount,
  heapBytes: number,
  bufferBytes: number,
  reservedPart = 0,
): boolean {
  if (account.demand(heapBytes, bufferBytes, reservedPart)) return true;
  if (!account.isClosed) account.end?.(account.shortageError(heapBytes, bufferBytes));
  return false;
}

/**
 * Opens the account for the objects of a decoded request, which take `heapBytes`. Returns undefined if
 * `SMALL_MESSAGE` covers them. The caller charges the account. Throws INVALID_REQUEST if they can never fit.
 */
export function openRequestAccount(parent: MemoryAccount, heapBytes: number): MemoryAccount | undefined {
  if (heapBytes <= SMALL_MESSAGE.heapBytes) return undefined;
  const { requests } = parent.node;
  if (heapBytes <= requests.heap.maxBytes) return parent.open({ shares: [requests] });
  throw new TidemarkError(
    'INVALID_REQUEST',
    `the entries of the request take more than the ${requests.heap.maxBytes} bytes of heap that client.heap.max.bytes allows for one request; divide it, or raise the setting`,
  );
}
