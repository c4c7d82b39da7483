// The situations that a story of the journal must reach to be worth its time. The story reports which ones it
// brings about itself. The others are recognized here, from the disk.

import type { SimDisk } from '../ports/sim-disk.ts';
import { SCENARIO_JOURNAL } from './scenario-log.ts';
import { JOURNAL_PATH } from './shared-folder.ts';

export const journalSituations = [
  // A step meets a log with records that are durable only in the journal.
  'truncate',
  'restart elsewhere',
  'reopen',
  'expire',
  'recreate',
  'recreate with another ID',
  'restart',
  // The journal takes entries again after a full disk has ended it.
  'second file',
  // A segment is replaced or removed while the journal has entries of its log.
  'compaction swap',
  'thinning swap',
  'segment removal',
  'frame of several logs',
  'wrap-around',
  'full ring',
] as const;
export type JournalSituation = (typeof journalSituations)[number];

// See journal-format.ts in the log package.
const BLOCK_BYTES = 4096;
const RING_POSITION = 2 * BLOCK_BYTES;

/** Adds to `found` what happens on the disk from now on. */
export function watchSituations(disk: SimDisk, found: Set<JournalSituation>): void {
  let hasEntriesOf = (_name: string): boolean => false;
  disk.observe(({ operation, path }, phase) => {
    if (phase !== 'after') return;
    if (operation === 'sync' && path === JOURNAL_PATH) {
      const { frames, start, end } = framesOf(Buffer.from(disk.contents().get(path)!));
      const { capacityBytes } = SCENARIO_JOURNAL;
      hasEntriesOf = (name) => frames.some((frame) => frame.includes(name));
      if (frames.some((frame) => frame.includes('a-0') && frame.includes('b-0')))
        found.add('frame of several logs');
      if (end - start === capacityBytes) found.add('full ring');
      if ((start % capacityBytes) + end - start > capacityBytes) found.add('wrap-around');
    }
    const name = path.split('/')[1] ?? '';
    if (!hasEntriesOf(name)) return;
    if (operation === 'sync' && path.endsWith('.log.cleaned'))
      found.add(name === 'thinned-0' ? 'thinning swap' : 'compaction swap');
    if (operation === 'rename' && path.endsWith('.log.deleted')) found.add('segment removal');
  });
}

/** The first block of each frame from the start of the ring on. */
function framesOf(file: Buffer): { frames: Buffer[]; start: number; end: number } {
  const start = Number(file.readBigUint64BE(24));
  const frames: Buffer[] = [];
  for (let end = start; ;) {
    const at = RING_POSITION + (end % SCENARIO_JOURNAL.capacityBytes);
    const sizeBytes = file.readUint32BE(at + 4);
    if (sizeBytes === 0 || file.readBigUint64BE(at + 16) !== BigInt(end)) return { frames, start, end };
    frames.push(file.subarray(at, at + BLOCK_BYTES));
    end += Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES;
  }
}
