// Leader epochs and producer IDs that no lost history of the cluster has used. After a restore or a start
// from older volumes, the metadata has forgotten numbers that clients still hold. Only the wall clock has
// kept running, so the counters catch up with it. An offset and its leader epoch therefore name one record
// for all time.

import type { LeaderEpoch, ProducerId } from '@tidemark/core';
import { NO_LEADER } from './field-codecs.ts';
import type { MetadataImage } from './image/metadata-image.ts';
import type { MetadataRecord } from './metadata-record.ts';

export const PRODUCER_ID_BLOCK_LENGTH = 1_000;

/**
 * A restore and a quorum recovery also skip this many numbers, in case the clock of the lost controller was
 * ahead.
 */
export const LOST_EPOCHS = 100_000;
export const LOST_PRODUCER_IDS = 5e10;

const CLOCK_ORIGIN_MS = Date.UTC(2025, 0, 1);
const MS_PER_EPOCH = 500;
/**
 * The clock reaches this epoch in 2056. The rest of the 31 bits is left for elections, however wrong a clock
 * is.
 */
const MAX_CLOCK_EPOCH = 2e9;
const MAX_CLOCK_MS = MAX_CLOCK_EPOCH * MS_PER_EPOCH;
const MAX_STEP = 1_024;

/**
 * Returns a number of at least `next` for a counter that follows the clock, with one number for each
 * `msPerNumber`. If the counter is ahead, as after a restore, or if the clock is beyond its range, it takes a
 * short step whose length depends on the clock. So two starts from the same volumes still differ, unless
 * their steps happen to be equal.
 */
export function catchUpWithClock(next: number, wallMs: number, msPerNumber: number): number {
  const clock = Math.max(0, Math.floor((wallMs - CLOCK_ORIGIN_MS) / msPerNumber));
  const max = MAX_CLOCK_MS / msPerNumber;
  if (next <= clock && clock <= max) return clock;
  return next < max ? next + (clock % MAX_STEP) : next;
}

/** Returns a leader epoch above `lastKnown`. */
export const unusedLeaderEpoch = (lastKnown: number, wallMs: number): LeaderEpoch =>
  catchUpWithClock(lastKnown + 1, wallMs, MS_PER_EPOCH) as LeaderEpoch;

/**
 * Returns the first ID of a block that begins at or above `next`. The clock passes one block in each
 * millisecond.
 */
export function unusedProducerId(next: number, wallMs: number): ProducerId {
  const block = catchUpWithClock(Math.ceil(next / PRODUCER_ID_BLOCK_LENGTH), wallMs, 1);
  return (block * PRODUCER_ID_BLOCK_LENGTH) as ProducerId;
}

/**
 * Gives an unused epoch to each leader that does not take over from within the ISR. This covers two cases in
 * which a lost history may have used the next epoch:
 * - The cluster starts from older volumes. That looks like any other restart, but each restarted broker
 *   leaves the ISR, so the first leader afterwards comes from outside the ISR.
 * - A partition is added to an existing topic. A lost history may have added the same partition.
 */
export function withUnusedLeaderEpoch(
  record: MetadataRecord,
  image: MetadataImage,
  wallMs: number,
): MetadataRecord {
  if (record.type !== 'partition' && record.type !== 'partitionChange') return record;
  // A new topic needs no adjustment: its ID is random, so no lost history has used its epochs.
  const topic = image.topicById(record.topicId);
  if (topic === undefined) return record;
  if (record.type === 'partition')
    return { ...record, leaderEpoch: unusedLeaderEpoch(record.leaderEpoch - 1, wallMs) };
  const { leader = NO_LEADER } = record;
  const before = topic.partitions[record.partition]!;
  if (leader === NO_LEADER || before.isr.includes(leader)) return record;
  const minLeaderEpoch = unusedLeaderEpoch(before.leaderEpoch, wallMs);
  return minLeaderEpoch === before.leaderEpoch + 1 ? record : { ...record, minLeaderEpoch };
}
