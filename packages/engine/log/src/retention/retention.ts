// Decides whether retention can remove a segment: because of the log size, its age, or because it is below
// the log start offset (Kafka's UnifiedLog.deleteOldSegments). Contract: call this from the oldest segment on
// and stop at the first one to keep. Segments above the high watermark are always kept. The caller must roll
// the active segment before removing it.

import type { LogConfig } from '../log-config.ts';

export type RetentionLimits = Pick<LogConfig, 'retentionMs' | 'retentionBytes'>;

export interface RetentionCandidate {
  readonly sizeBytes: number;
  readonly endOffset: number;
  /** Effective write time of the youngest record, see `TimeLookup.newestTime`. */
  readonly newestMs: number;
}

export interface RetentionState {
  readonly nowMs: number;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** Size of this and all later segments, in bytes. */
  readonly remainingBytes: number;
}

export function isExpired(
  segment: RetentionCandidate,
  limits: RetentionLimits,
  now: RetentionState,
): boolean {
  if (segment.endOffset > now.highWatermark) return false;
  if (segment.endOffset <= now.logStartOffset) return true;
  if (now.remainingBytes - segment.sizeBytes >= limits.retentionBytes) return true;
  return now.nowMs - segment.newestMs > limits.retentionMs;
}
