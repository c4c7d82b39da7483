// The Zstandard codec, with the implementation that this Node version provides. The frames are measured
// first. Their minimum size is checked against the limit before any allocation, and their maximum size limits
// the output buffer. A window larger than needed for the limit is reduced, because the decoder allocates the
// declared window.

import type { CompressionCodec, Inflated } from '@tidemark/record';
import { corruptDataFailure, tooLargeFailure } from './failures.ts';
import { measureZstd } from './zstd-frame.ts';
import { loadZstdNative } from './zstd-native.ts';
import { loadZstdWasm } from './zstd-wasm.ts';

/** Smaller windows also limit the block size, so they must not be changed. */
const MIN_NARROWED_WINDOW_LOG = 17;
const MAX_WINDOW_LOG = 30;
/** The window limit of streaming decoders, including Kafka's (ZSTD_WINDOWLOG_LIMIT_DEFAULT). */
const KAFKA_WINDOW_LOG = 27;

export function zstdCodec(): CompressionCodec {
  const zstd = loadZstdNative() ?? loadZstdWasm();
  return {
    compress: (bytes) => zstd.compress(bytes),
    decompress(bytes: Uint8Array, maxBytes: number): Inflated {
      const windowLog = windowLogFor(maxBytes);
      const measured = measureZstd(bytes, 2 ** windowLog);
      if (measured.kind === 'broken') return corruptDataFailure('zstd', measured.cause);
      if (measured.minBytes > maxBytes) return tooLargeFailure('zstd', maxBytes);
      const frames = narrowed(bytes, measured.wideWindowsAt, windowLog);
      return zstd.decompress(frames, measured.bounds, Math.min(measured.maxBytes, maxBytes), maxBytes);
    },
    kafkaIncompatibility(bytes) {
      const measured = measureZstd(bytes, 2 ** KAFKA_WINDOW_LOG);
      if (measured.kind === 'broken' || measured.widestWindowBytes <= 2 ** KAFKA_WINDOW_LOG) return undefined;
      return `it needs a window of ${measured.widestWindowBytes} bytes, and the limit is 2^${KAFKA_WINDOW_LOG}. Compress without --long.`;
    },
  };
}

/**
 * The smallest window that covers `maxBytes`. Matches cannot reach further back than the length of the
 * content.
 */
function windowLogFor(maxBytes: number): number {
  const needed = Math.ceil(Math.log2(Math.max(1, maxBytes)));
  return Math.min(MAX_WINDOW_LOG, Math.max(MIN_NARROWED_WINDOW_LOG, needed));
}

function narrowed(bytes: Uint8Array, descriptorsAt: readonly number[], windowLog: number): Uint8Array {
  if (descriptorsAt.length === 0) return bytes;
  const copy = Uint8Array.from(bytes);
  for (const at of descriptorsAt) copy[at] = (windowLog - 10) << 3;
  return copy;
}
