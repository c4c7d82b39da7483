// The extents of a manifest form a tree, so that a commit writes little however long the log is.

import type { RemoteLogState } from '@tidemark/controller';
import type { Block, Extent, Manifest } from './object-formats.ts';

type Range = Block | Extent;

export const totalBytes = (ranges: readonly Range[]): number =>
  ranges.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

/** The size of the object in the store. */
export const storedBytes = ({ level, sizeBytes, indexBytes }: Extent): number =>
  indexBytes + (level === 0 ? sizeBytes : 0);

const maxTimestampOf = (ranges: readonly Range[]): number =>
  ranges.reduce((most, { maxTimestampMs }) => Math.max(most, maxTimestampMs), -1);

/** The range that covers one or more consecutive ones. */
export function joinRanges(
  ranges: readonly Range[],
): Pick<Range, 'baseOffset' | 'endOffset' | 'maxTimestampMs' | 'sizeBytes'> {
  return {
    baseOffset: ranges[0]!.baseOffset,
    endOffset: ranges.at(-1)!.endOffset,
    sizeBytes: totalBytes(ranges),
    maxTimestampMs: maxTimestampOf(ranges),
  };
}

/**
 * Returns the index of the first run of `count` consecutive extents of the same level, which can be moved
 * into a page, or -1 if there is no such run. The first `count` extents always stay in the manifest, because
 * retention would soon have to unpack their page again.
 */
export function findPageRun(extents: readonly Extent[], count: number): number {
  for (let from = count, at = count; at < extents.length; at++) {
    if (extents[at]!.level !== extents[from]!.level) from = at;
    if (at - from + 1 === count) return from;
  }
  return -1;
}

/** What the controller stores for a manifest, apart from the ID of its commit. */
export function remoteLogStateOf(
  { version, startOffset, endOffset, epochs, extents, localGapsEnd, thinningCount }: Manifest,
  manifest: RemoteLogState['manifest'],
): RemoteLogState {
  return {
    version,
    commitId: '',
    manifest,
    startOffset,
    endOffset,
    sizeBytes: totalBytes(extents),
    maxTimestampMs: maxTimestampOf(extents),
    epochs,
    localGapsEnd,
    thinningCount,
  };
}
