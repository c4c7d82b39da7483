// The production codecs, with output that is the same on every machine, because the size of a batch affects
// the rest of a run. zlib finds other matches depending on the processor, so gzip only encodes runs.
// Zstandard is compressed by the pinned library on every Node version.

import { constants, gzipSync } from 'node:zlib';
import { loadZstdWasm, nodeCodecs } from '@tidemark/compression';
import { type Codecs, type CompressionCodec } from '@tidemark/record';

/** A small window and small tables make gzip several times cheaper for small batches. */
const GZIP = { strategy: constants.Z_RLE, windowBits: 9, memLevel: 1, chunkSize: 1024 };

function portableZstd(): CompressionCodec['compress'] {
  let zstd: ReturnType<typeof loadZstdWasm> | undefined;
  return (bytes) => (zstd ??= loadZstdWasm()).compress(bytes);
}

const production = nodeCodecs();

export const simCodecs: Codecs = {
  ...production,
  gzip: { ...production.gzip, compress: (bytes) => gzipSync(bytes, GZIP) },
  zstd: { ...production.zstd, compress: portableZstd() },
};
