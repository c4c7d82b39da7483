// Loads the library of a codec on first use. It can be missing: an application's bundle contains no native
// code, and npm installs it only for one platform. That says nothing about the data, so it has an error of
// its own.

import { failure, TidemarkError, type Failure } from '@tidemark/core';
import type { CompressionCodec } from '@tidemark/record';
import { errorMessageOf } from './failures.ts';

/** `load` is called once. It throws if the npm package `library` cannot be loaded. */
export function lazyCodec(
  algorithm: string,
  library: string,
  load: () => CompressionCodec,
): CompressionCodec {
  let codec: CompressionCodec | undefined;
  const loaded = (): CompressionCodec => {
    try {
      codec ??= load();
    } catch (error) {
      const [cause] = errorMessageOf(error).split('\n');
      codec = missingCodec(
        failure(
          'UNSUPPORTED_COMPRESSION_TYPE',
          `This process cannot load the ${algorithm} codec (${cause}). Install ${library} for this platform, next to the bundle if the application has one`,
        ),
      );
    }
    return codec;
  };
  return {
    loadFailure: () => loaded().loadFailure?.(),
    compress: (bytes) => loaded().compress(bytes),
    decompress: (bytes, maxBytes) => loaded().decompress(bytes, maxBytes),
    decompressBorrowed: (bytes, maxBytes) => loaded().decompressBorrowed?.(bytes, maxBytes),
    kafkaIncompatibility: (bytes) => loaded().kafkaIncompatibility?.(bytes),
  };
}

function missingCodec(reason: Failure): CompressionCodec {
  return {
    loadFailure: () => reason,
    compress() {
      throw TidemarkError.from(reason);
    },
    decompress: () => reason,
  };
}
