// Limits how much the state of a share partition grows when finished records become available again.

import { failure, type Failure } from '@tidemark/core';
import { BLOCK_BYTES, blockOf } from './record-states.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';

/**
 * Returns POLICY_VIOLATION if redelivering the offsets in `finished` (ascending) would exceed a limit on the
 * state. `stored` is the current number of state batches, and `stateBytes` the current memory.
 */
export function checkRedeliverySize(
  finished: readonly number[],
  stored: number,
  stateBytes: number,
  { maxStoredBatches: limit, maxStateBytes }: SharePartitionSettings,
): Failure | undefined {
  const added = 2 * finished.filter((offset, at) => offset !== finished[at - 1]! + 1).length;
  const bytes = Math.ceil(stateBytes) + BLOCK_BYTES * new Set(finished.map(blockOf)).size;
  if (added === 0 || (stored + added <= limit && bytes <= maxStateBytes)) return undefined;
  const cause =
    bytes > maxStateBytes
      ? `the unfinished records of the group would take ${bytes} bytes for this partition, above the limit of ${maxStateBytes}`
      : `the group stores ${stored} ranges of records for this partition, and these records would add ${added}, above the limit of ${limit}`;
  return failure(
    'POLICY_VIOLATION',
    `${cause}: let its workers finish the earlier ones first, or resend fewer records`,
  );
}
