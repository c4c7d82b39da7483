// Keeps compaction away from records whose IDs still count. Otherwise: a key gets the value 1 with an ID, and
// then 2. A follower compacts the first record, and becomes the leader. It stores the retry of 1, which undoes 2.

import type { LogConfig } from '../log-config.ts';
import type { Segment } from '../segment/segment.ts';

export const isInRecordIdWindow = (
  segment: Segment,
  { recordIdWindowMs = 0 }: LogConfig,
  nowMs: number,
): boolean => nowMs < segment.writtenMs + recordIdWindowMs;
