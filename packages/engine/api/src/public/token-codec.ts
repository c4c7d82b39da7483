// Encodes the fields of a token into its envelope.

import { FieldReader, FieldWriter, MalformedRecord, type FieldCodec } from '@tidemark/codec';
import { invalidTokenError, openToken, sealToken, type TokenKind } from './token.ts';

/** Maximum size of a token. It bounds the memory that decoding a malicious token can allocate. */
const MAX_TOKEN_BYTES = 256 * 1024;

export interface TokenCodec<T> {
  encode(clusterId: string, value: T): Uint8Array;
  /**
   * Parses a token. If the token is invalid, throws INVALID_REQUEST with a message that names the request's
   * `field`.
   */
  decode(clusterId: string, field: string, token: Uint8Array): T;
}

export function tokenCodec<T>(kind: TokenKind, fields: FieldCodec<T>): TokenCodec<T> {
  return {
    encode(clusterId, value) {
      const writer = new FieldWriter();
      fields.write(writer, value);
      return sealToken(kind, clusterId, writer.handOver());
    },
    decode(clusterId, field, token) {
      if (token.length > MAX_TOKEN_BYTES) throw invalidTokenError(kind, field);
      const reader = new FieldReader(openToken(kind, clusterId, field, token));
      try {
        const value = fields.read(reader);
        if (reader.left === 0) return value;
      } catch (thrown) {
        if (!(thrown instanceof MalformedRecord)) throw thrown;
      }
      throw invalidTokenError(kind, field);
    },
  };
}
