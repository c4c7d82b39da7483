// Binary encoding of PeerRequests messages. The first byte is reserved for the channel, so that a frame is
// sent without copying it. Contract: an invalid frame decodes to undefined. Bodies are views, not copies.
//
//     request   channel 1, kind 1, incarnation 8, sequence 8, sent at 8, time left 4, unfenced at 8, body
//     response  channel 1, error code 2 (0: none), incarnation 8, sequence 8, body (after an error its message in UTF-8)

import {
  decodeUtf8Strict,
  encodeUtf8,
  errorName,
  errorTable,
  failure,
  readInt16,
  readInt64,
  readUint32,
  writeInt16,
  writeInt32,
  writeInt64,
  type Failure,
} from '@tidemark/core';

export interface RequestFrame {
  readonly kind: number;
  /** Random id of the caller's process, chosen at its start. */
  readonly incarnation: number;
  /** Number of the request from this caller to this server, starting at 1. */
  readonly sequence: number;
  /**
   * Send time by the caller's monotonic clock, in ms. Only comparable with other times of the same caller.
   */
  readonly sentAtMs: number;
  /** How long the caller waits after `sentAtMs`, in ms. */
  readonly timeoutMs: number;
  /**
   * A metadata offset at which the caller saw the receiver as an unfenced broker, or -1. The receiver rejects
   * the request if it was fenced after that offset. See `PeerRequests.call`.
   */
  readonly unfencedAtOffset: number;
  readonly body: Uint8Array;
}

export interface ResponseFrame {
  readonly incarnation: number;
  readonly sequence: number;
  readonly response: PeerResponse;
}

export type PeerResponse = { readonly ok: true; readonly body: Uint8Array } | Failure;

const REQUEST_HEADER_BYTES = 38;
const RESPONSE_HEADER_BYTES = 19;

/** Leaves the first byte free for the channel. */
export function encodeRequestFrame(frame: RequestFrame): Uint8Array {
  const bytes = new Uint8Array(REQUEST_HEADER_BYTES + frame.body.length);
  bytes[1] = frame.kind;
  writeInt64(bytes, 2, frame.incarnation);
  writeInt64(bytes, 10, frame.sequence);
  writeInt64(bytes, 18, frame.sentAtMs);
  writeInt32(bytes, 26, frame.timeoutMs);
  writeInt64(bytes, 30, frame.unfencedAtOffset);
  bytes.set(frame.body, REQUEST_HEADER_BYTES);
  return bytes;
}

/** `payload` is the frame without its first byte, as delivered by a channel. */
export function decodeRequestFrame(payload: Uint8Array): RequestFrame | undefined {
  if (payload.length < REQUEST_HEADER_BYTES - 1) return undefined;
  const incarnation = readInt64(payload, 1);
  const sequence = readInt64(payload, 9);
  const sentAtMs = readInt64(payload, 17);
  if (!isCount(incarnation) || !isCount(sequence) || !isCount(sentAtMs)) return undefined;
  const timeoutMs = readUint32(payload, 25);
  const unfencedAtOffset = readInt64(payload, 29);
  const body = payload.subarray(REQUEST_HEADER_BYTES - 1);
  return { kind: payload[0]!, incarnation, sequence, sentAtMs, timeoutMs, unfencedAtOffset, body };
}

/** Leaves the first byte free for the channel. */
export function encodeResponseFrame({ incarnation, sequence, response }: ResponseFrame): Uint8Array {
  const body = response.ok ? response.body : encodeUtf8(response.message);
  const bytes = new Uint8Array(RESPONSE_HEADER_BYTES + body.length);
  writeInt16(bytes, 1, response.ok ? 0 : errorTable[response.error].code);
  writeInt64(bytes, 3, incarnation);
  writeInt64(bytes, 11, sequence);
  bytes.set(body, RESPONSE_HEADER_BYTES);
  return bytes;
}

/** `payload` is the frame without its first byte. Unknown error codes become UNKNOWN_SERVER_ERROR. */
export function decodeResponseFrame(payload: Uint8Array): ResponseFrame | undefined {
  if (payload.length < RESPONSE_HEADER_BYTES - 1) return undefined;
  const code = readInt16(payload, 0);
  const incarnation = readInt64(payload, 2);
  const sequence = readInt64(payload, 10);
  if (!isCount(incarnation) || !isCount(sequence)) return undefined;
  const body = payload.subarray(RESPONSE_HEADER_BYTES - 1);
  if (code === 0) return { incarnation, sequence, response: { ok: true, body } };
  const message = decodeUtf8Strict(body);
  if (message === undefined) return undefined;
  return { incarnation, sequence, response: failure(errorName(code), message) };
}

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
