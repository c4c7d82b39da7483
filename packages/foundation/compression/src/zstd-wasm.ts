// Zstandard for Node versions before 22.15: the WebAssembly build in `@bokuweb/zstd-wasm`. The package's own
// `init` is asynchronous, and its `decompress` has no limit and ignores failed allocations. This module
// therefore instantiates the WebAssembly synchronously and calls its exports directly. This depends on the
// file layout of the pinned version 0.0.27. The output buffer has the size of the caller's limit and never
// grows. The WebAssembly heap keeps the size needed for the largest batch so far.

import type { Failure } from '@tidemark/core';
import type { Inflated } from '@tidemark/record';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { errorMessageOf, corruptDataFailure, tooLargeFailure } from './failures.ts';

/** ZSTD_error_dstSize_tooSmall, the only decoder error that means that the limit was exceeded. */
const DESTINATION_TOO_SMALL = 70;
const LEVEL = 3;

// Declared here, because the type definitions for Node 20 do not include it.
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => object;
};

interface ZstdModule {
  HEAPU8: Uint8Array;
  init(wasm: Uint8Array): unknown;
  instantiateWasm(imports: object, receive: (instance: object) => unknown): unknown;
  calledRun?: boolean;
  _malloc(size: number): number;
  _free(at: number): void;
  _ZSTD_compressBound(size: number): number;
  _ZSTD_compress(to: number, capacity: number, from: number, size: number, level: number): number;
  _ZSTD_decompress(to: number, capacity: number, from: number, size: number): number;
  _ZSTD_isError(code: number): number;
}

export interface BoundedZstd {
  compress(bytes: Uint8Array): Uint8Array;
  /**
   * Returns at most `capacityBytes`. `maxBytes` is only used in the error message. `bounds` contains the
   * start of each frame and the end of the last one, for implementations that decompress frames separately.
   */
  decompress(bytes: Uint8Array, bounds: readonly number[], capacityBytes: number, maxBytes: number): Inflated;
}

export function loadZstdWasm(): BoundedZstd {
  const load = createRequire(import.meta.url);
  const folder = dirname(load.resolve('@bokuweb/zstd-wasm'));
  const { Module: zstd } = load(join(folder, 'zstd.js')) as { Module: ZstdModule };
  if (zstd.calledRun !== true) {
    const wasm = readFileSync(join(folder, 'zstd.wasm'));
    zstd.instantiateWasm = (imports, receive) =>
      receive(new WebAssembly.Instance(new WebAssembly.Module(wasm), imports));
    zstd.init(wasm);
  }
  return {
    compress(bytes) {
      const packed = transform(zstd, bytes, zstd._ZSTD_compressBound(bytes.length), (to, capacity, from) =>
        zstd._ZSTD_compress(to, capacity, from, bytes.length, LEVEL),
      );
      if (packed instanceof Uint8Array) return packed;
      throw new Error(`zstd cannot compress ${bytes.length} bytes: ${reasonOf(packed)}`);
    },
    decompress(bytes, _bounds, capacityBytes, maxBytes): Inflated {
      const plain = transform(zstd, bytes, capacityBytes, (to, capacity, from) =>
        zstd._ZSTD_decompress(to, capacity, from, bytes.length),
      );
      if (plain instanceof Uint8Array) return { ok: true, bytes: plain };
      return decompressFailure(plain, capacityBytes, maxBytes);
    },
  };
}

type Trouble = { readonly code: number } | { readonly thrown: unknown } | 'no memory';

function decompressFailure(trouble: Trouble, capacityBytes: number, maxBytes: number): Failure {
  // If the capacity is below the limit, it is the maximum size according to the frames. Exceeding it means
  // that the frames are invalid.
  const isFull = typeof trouble === 'object' && 'code' in trouble && trouble.code === DESTINATION_TOO_SMALL;
  if (trouble === 'no memory' || (isFull && capacityBytes >= maxBytes))
    return tooLargeFailure('zstd', maxBytes);
  return corruptDataFailure('zstd', reasonOf(trouble));
}

function reasonOf(trouble: Trouble): string {
  if (trouble === 'no memory') return 'there is no memory for it';
  return 'code' in trouble ? `zstd error ${trouble.code}` : errorMessageOf(trouble.thrown);
}

function transform(
  zstd: ZstdModule,
  bytes: Uint8Array,
  capacity: number,
  run: (to: number, capacity: number, from: number) => number,
): Uint8Array | Trouble {
  const from = zstd._malloc(bytes.length + 1);
  if (from === 0) return 'no memory';
  const to = zstd._malloc(capacity + 1);
  if (to === 0) {
    zstd._free(from);
    return 'no memory';
  }
  // An allocation can replace the heap's buffer, so HEAPU8 is read only after the last one.
  zstd.HEAPU8.set(bytes, from);
  let size: number;
  try {
    size = run(to, capacity, from);
  } catch (error) {
    // The WebAssembly code has trapped. The allocator may be damaged, so the two buffers are not freed.
    return { thrown: error };
  }
  const response = zstd._ZSTD_isError(size) === 0 ? zstd.HEAPU8.slice(to, to + size) : { code: -(size | 0) };
  zstd._free(from);
  zstd._free(to);
  return response;
}
