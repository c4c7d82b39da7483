// File names in a partition directory, as in Kafka: the base offset with twenty digits and an extension.
// Kafka has no `.searchindex`, and ignores it. Contract: only files recognized by `parseSegmentFile` are
// opened, changed or removed as parts of a segment.

import type { DirectoryEntry } from '@tidemark/core';

export type SegmentFileKind = 'log' | 'index' | 'timeindex' | 'txnindex' | 'searchindex' | 'snapshot';

export const DELETED_SUFFIX = '.deleted';
/** A segment that the cleaner is still writing. Can be deleted at any time. */
export const CLEANED_SUFFIX = '.cleaned';
/** A complete cleaned segment that replaces its source segments. */
export const SWAP_SUFFIX = '.swap';
export const TEMPORARY_SUFFIX = '.tmp';
export const LEADER_EPOCH_FILE = 'leader-epoch-checkpoint';
export const PARTITION_METADATA_FILE = 'partition.metadata';

export const MANIFEST_FILE = 'manifest';
export const START_PRODUCERS_FILE = 'start-producers';
/** The cleaner's spill. It exists only with `TEMPORARY_SUFFIX`. */
export const KEY_HASHES_FILE = 'key-hashes';
/** Created by an operator to open a log that has lost records. Removed once the log is open. */
export const ACCEPT_LOSS_FILE = 'accept-data-loss';

export function segmentFileName(baseOffset: number, kind: SegmentFileKind): string {
  return `${String(baseOffset).padStart(20, '0')}.${kind}`;
}

const SEGMENT_FILE = /^([0-9]{20})\.(log|index|timeindex|txnindex|searchindex|snapshot)$/;

export function parseSegmentFile(
  name: string,
): { readonly baseOffset: number; readonly kind: SegmentFileKind } | undefined {
  const match = SEGMENT_FILE.exec(name);
  if (match === null) return undefined;
  const baseOffset = Number(match[1]);
  if (!Number.isSafeInteger(baseOffset)) return undefined;
  return { baseOffset, kind: match[2] as SegmentFileKind };
}

const OTHER_FILES = [
  LEADER_EPOCH_FILE,
  PARTITION_METADATA_FILE,
  MANIFEST_FILE,
  START_PRODUCERS_FILE,
  KEY_HASHES_FILE,
  ACCEPT_LOSS_FILE,
];
const SUFFIXES = [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX, TEMPORARY_SUFFIX];

/** Whether a log can have a file of this name. */
export function isFileOfLog(name: string): boolean {
  const suffix = SUFFIXES.find((each) => name.endsWith(each));
  const stem = suffix === undefined ? name : name.slice(0, -suffix.length);
  return OTHER_FILES.includes(stem) || parseSegmentFile(stem) !== undefined;
}

/** Whether the file was deleted or never completed, so that it can be removed. */
export function isLeftoverFile(name: string): boolean {
  const hasSuffix = name.endsWith(DELETED_SUFFIX) || name.endsWith(TEMPORARY_SUFFIX);
  return hasSuffix && isFileOfLog(name);
}

export function fileNames(entries: readonly DirectoryEntry[]): string[] {
  return entries.filter(({ kind }) => kind === 'file').map(({ name }) => name);
}
