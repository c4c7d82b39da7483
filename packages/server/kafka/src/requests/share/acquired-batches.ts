// `BatchSize` of ShareFetch: clients get their records in ranges of about this size, which end where a batch
// of the log ends.

import type { ShareFetchPartitionResponse } from '@tidemark/messages';
import { batchEnd, batchLastOffset } from '@tidemark/record';

type Acquired = ShareFetchPartitionResponse['acquired'];

/** Divides ranges with more than `batchSize` records. 0: the client has no preference. */
export function splitAcquiredRanges(
  { acquired, parts }: ShareFetchPartitionResponse,
  batchSize: number,
): Acquired {
  const isSmall = ({ firstOffset, lastOffset }: Acquired[number]): boolean =>
    lastOffset - firstOffset < batchSize;
  if (batchSize <= 0 || acquired.every(isSmall)) return acquired;
  const ends: number[] = [];
  for (const part of parts) {
    for (let at = 0; at < part.length; at = batchEnd(part, at)) ends.push(batchLastOffset(part, at));
  }
  const divided: Acquired[number][] = [];
  let next = 0;
  for (const range of acquired) {
    let { firstOffset } = range;
    for (; next < ends.length && ends[next]! < range.lastOffset; next++) {
      const lastOffset = ends[next]!;
      if (lastOffset + 1 - firstOffset < batchSize) continue;
      divided.push({ ...range, firstOffset, lastOffset });
      firstOffset = lastOffset + 1;
    }
    divided.push({ ...range, firstOffset });
  }
  return divided;
}
