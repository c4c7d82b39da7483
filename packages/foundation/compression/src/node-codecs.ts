// The compression codecs for Node, for all code that builds, validates or reads batches. They are synchronous
// and need no initialization. Each library is loaded when its codec is first used.

import type { Codecs } from '@tidemark/record';
import { gzipCodec } from './gzip.ts';
import { lazyCodec } from './lazy-codec.ts';
import { lz4Codec } from './lz4.ts';
import { snappyCodec } from './snappy.ts';
import { zstdCodec } from './zstd.ts';

/** Create the codecs once per process and pass them on. */
export function nodeCodecs(): Codecs {
  return {
    gzip: gzipCodec(),
    snappy: lazyCodec('snappy', 'snappy', snappyCodec),
    lz4: lazyCodec('lz4', 'lz4-napi', lz4Codec),
    zstd: lazyCodec('zstd', '@bokuweb/zstd-wasm', zstdCodec),
  };
}
