// Finds the copies that a running restore still reads, so that their objects are not deleted.

import type { MetadataImage } from '@tidemark/controller';

/** Yields the key of the index object of each log copy that is still being restored. */
export function* pendingDownloads(image: MetadataImage): Iterable<string> {
  for (const { id, partitions } of image.topics()) {
    for (const { partition } of partitions) {
      const copy = image.restoredPartition(id, partition)?.copy;
      if (copy !== undefined) yield copy.indexKey;
    }
  }
}
