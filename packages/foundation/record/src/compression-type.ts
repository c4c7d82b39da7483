// Compression types, their codes in the batch attributes (bits 0-2), and the port for codecs. The algorithms
// are injected (`@tidemark/compression`).

import type { Failure } from '@tidemark/core';

export type CompressionType = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';

/** The index of a type is its code. */
export const compressionTypes = [
  'none',
  'gzip',
  'snappy',
  'lz4',
  'zstd',
] as const satisfies readonly CompressionType[];

/** Returns the code of the compression type in the batch attributes, from 0 to 4. */
export function compressionCode(type: CompressionType): number {
  return compressionTypes.indexOf(type);
}

/** `undefined` for the unassigned codes 5 to 7. */
export function compressionFromCode(code: number): CompressionType | undefined {
  return compressionTypes[code];
}

export type Inflated = { readonly ok: true; readonly bytes: Uint8Array } | Failure;

/** A compression algorithm. Its methods are synchronous and never throw because of their input. */
export interface CompressionCodec {
  /**
   * UNSUPPORTED_COMPRESSION_TYPE if the library is missing. `decompress` then returns it, and `compress`
   * throws it.
   */
  loadFailure?(): Failure | undefined;
  compress(bytes: Uint8Array): Uint8Array;
  /** Never allocates more than `maxBytes`. Fails with MESSAGE_TOO_LARGE or CORRUPT_MESSAGE. */
  decompress(bytes: Uint8Array, maxBytes: number): Inflated;
  /**
   * A cheaper `decompress`, whose result is valid only until the next call. Returns undefined if the caller
   * must fall back to `decompress`.
   */
  decompressBorrowed?(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined;
  /**
   * For data that `decompress` accepts but Kafka's clients reject: the reason and the remedy. Undefined if
   * they accept it.
   */
  kafkaIncompatibility?(bytes: Uint8Array): string | undefined;
}

/** Decompresses in the cheapest way. The result is valid only until the codec decompresses again. */
export function decompressBorrowed(codec: CompressionCodec, bytes: Uint8Array, maxBytes: number): Inflated {
  const borrowed = codec.decompressBorrowed?.(bytes, maxBytes);
  return borrowed === undefined ? codec.decompress(bytes, maxBytes) : { ok: true, bytes: borrowed };
}

export type Codecs = { readonly [T in Exclude<CompressionType, 'none'>]: CompressionCodec };
