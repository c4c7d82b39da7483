// Loads a replica from disk: its hard state, its image, and the log after the image. Image and log are
// written separately, so this also reconciles them after a crash in between.

import { failure, TidemarkError, type Offset, type Term } from '@tidemark/core';
import type { MetadataImage } from '@tidemark/controller';
import type { PartitionLog } from '@tidemark/log';
import type { Entry, HardState, LogPosition, RaftLogState, VoterSet } from '@tidemark/raft';
import { MetadataState } from './metadata-state.ts';
import type { MetadataStore } from './metadata-store.ts';
import { readEntries } from './raft-quorum.ts';

export interface OpenedReplica {
  readonly hardState: HardState | undefined;
  readonly voters: VoterSet;
  readonly base: LogPosition;
  readonly image: MetadataImage;
  readonly log: Omit<RaftLogState, 'base'>;
}

const READ_BYTES = 4 * 1024 * 1024;

/**
 * Rejects with TidemarkError when the data cannot be read, or when the log starts above the image, so that
 * entries in between are lost.
 */
export async function openReplica(store: MetadataStore, log: PartitionLog): Promise<OpenedReplica> {
  const hardState = await store.loadHardState();
  const imageState = await store.loadImageState();
  const base = imageState.position;
  const image = await MetadataState.load(store, imageState);
  if (hardState === undefined && base.endOffset > 0) {
    throw TidemarkError.from(
      failure(
        'CORRUPT_MESSAGE',
        'The metadata store has an image but no term. It is incomplete or was modified.',
      ),
    );
  }
  if (log.logStartOffset > base.endOffset) {
    throw TidemarkError.from(
      failure(
        'KAFKA_STORAGE_ERROR',
        `The metadata log starts at offset ${log.logStartOffset}, but the image ends at ${base.endOffset}: the records in between are lost. Empty the data directory so that this node joins the quorum again.`,
      ),
    );
  }
  if (!continues(log, base)) {
    // After a process crash, data that was read may not be synced yet. Sync the image first, so that the log
    // never starts above the durable image.
    await store.saveImage([], imageState, true);
    await log.truncateFullyAndStartAt(base.endOffset);
  }
  return { hardState, voters: imageState.voters, base, image, log: await readLog(log, base) };
}

/**
 * Whether the log contains the image's last entry. If not, a snapshot was stored but the log was not reset
 * yet.
 */
function continues(log: PartitionLog, { endOffset, term }: LogPosition): boolean {
  if (log.nextOffset < endOffset) return false;
  if (endOffset === 0 || log.logStartOffset >= endOffset) return true;
  return (log.epochAt((endOffset - 1) as Offset) as number | undefined) === term;
}

async function readLog(log: PartitionLog, base: LogPosition): Promise<Omit<RaftLogState, 'base'>> {
  const end = log.nextOffset;
  const entries: Entry[] = [];
  for (let at = base.endOffset; at < end;) {
    const read = await readEntries(log, at, end, READ_BYTES);
    if (!read.ok) throw TidemarkError.from(read);
    const first = read.entries[0];
    const last = read.entries.at(-1);
    if (first === undefined || last === undefined || first.baseOffset > at) {
      throw TidemarkError.from(failure('CORRUPT_MESSAGE', `The metadata log has no batch at offset ${at}.`));
    }
    entries.push(...read.entries);
    at = last.endOffset;
  }
  const termStarts = log.leaderEpochs.map(({ epoch, startOffset }) => ({
    term: epoch as Term,
    startOffset: startOffset as Offset,
  }));
  return { logStartOffset: log.logStartOffset, termStarts, entries };
}
