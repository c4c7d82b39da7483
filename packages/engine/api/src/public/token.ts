// The envelope of the tokens with which clients resume their work on another broker.
//
// Contract: a token is not a secret, and a client can build one. The envelope only detects mistakes, so
// handlers must authorize everything that a payload names, and check its sizes.

import { encodeUtf8, readInt32, TidemarkError, writeInt32 } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';

/** The first byte of each token. A kind whose payload changes gets a new number. */
const FORMATS = { producer: 1, reader: 2, consumer: 3, worker: 4, watcher: 5 } as const;
const HEADER_BYTES = 5;

export type TokenKind = keyof typeof FORMATS;

const checksum = (clusterId: string, payload: Uint8Array): number =>
  crc32cOfParts([encodeUtf8(clusterId), payload]) | 0;

export function sealToken(kind: TokenKind, clusterId: string, payload: Uint8Array): Uint8Array {
  const token = new Uint8Array(HEADER_BYTES + payload.length);
  token[0] = FORMATS[kind];
  writeInt32(token, 1, checksum(clusterId, payload));
  token.set(payload, HEADER_BYTES);
  return token;
}

/** Returns the payload, which is a view of `token`. Throws INVALID_REQUEST with the name of the `field`. */
export function openToken(kind: TokenKind, clusterId: string, field: string, token: Uint8Array): Uint8Array {
  const payload = token.subarray(HEADER_BYTES);
  const isValid =
    token.length >= HEADER_BYTES &&
    token[0] === FORMATS[kind] &&
    readInt32(token, 1) === checksum(clusterId, payload);
  if (!isValid) throw invalidTokenError(kind, field);
  return payload;
}

/**
 * Returns the error for an invalid token. Handlers also use it if the checksum is valid but the payload
 * cannot be decoded.
 */
export function invalidTokenError(kind: TokenKind, field: string): TidemarkError {
  const text = `${field} is not the token of a ${kind} in this cluster; send the last token unchanged, or start without one`;
  return new TidemarkError('INVALID_REQUEST', text);
}
