// Keeps compaction from removing records whose IDs are still used for deduplication (`record.id.window.ms`).
// Otherwise this could happen:
// 1. A producer writes value 1 for a key, with a record ID. Then value 2 is written for that key.
// 2. A follower removes the first record by compaction, and becomes the leader.
// 3. The producer retries value 1. The new leader does not know the ID, so it appends the record, which
//    overwrites value 2.

import { skippedSince, type Clock } from '@tidemark/core';
import type { LogConfig } from '../log-config.ts';
import type { Segment } from '../segment/segment.ts';

export const isInRecordIdWindow = (
  segment: Segment,
  { recordIdWindowMs = 0 }: LogConfig,
  clock: Clock,
  nowMs: number,
): boolean => nowMs < segment.writtenMs + recordIdWindowMs + skippedSince(clock, segment.writtenMs);
