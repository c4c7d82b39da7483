// Marker for a clean shutdown of a log folder with all data on disk (required for KIP-966). Contract: the
// marker is durably removed before anything is appended, so it never applies to a later run.

import { decodeUtf8, encodeUtf8, type BrokerEpoch, type Disk } from '@tidemark/core';
import { readWholeFile, replaceFile } from '../disk/atomic-file.ts';

const MARKER_FILE = '.clean-shutdown';
const MARKER_VERSION = 1;

export interface CleanShutdown {
  readonly version: number;
  /** Epoch of the broker incarnation that shut down; -1 if it had none. */
  readonly brokerEpoch: BrokerEpoch;
}

/** Reads and durably removes the marker. Returns undefined if it is missing or unreadable. */
export async function takeCleanShutdown(disk: Disk, directory: string): Promise<CleanShutdown | undefined> {
  const path = `${directory}/${MARKER_FILE}`;
  const bytes = await readWholeFile(disk, path, 4096);
  if (bytes === undefined) return undefined;
  await disk.removeFile(path);
  await disk.syncDirectory(directory);
  return parse(decodeUtf8(bytes));
}

export async function writeCleanShutdown(
  disk: Disk,
  directory: string,
  brokerEpoch: BrokerEpoch,
): Promise<void> {
  const marker: CleanShutdown = { version: MARKER_VERSION, brokerEpoch };
  await replaceFile(disk, directory, MARKER_FILE, encodeUtf8(`${JSON.stringify(marker)}\n`));
}

function parse(text: string): CleanShutdown | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    // A clean shutdown always writes valid JSON, so a marker that cannot be parsed counts as an unclean
    // shutdown.
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { version, brokerEpoch } = value as Partial<CleanShutdown>;
  if (version !== MARKER_VERSION || typeof brokerEpoch !== 'number' || !Number.isSafeInteger(brokerEpoch)) {
    return undefined;
  }
  return { version, brokerEpoch };
}
