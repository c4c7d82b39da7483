// The requests and reports of restores and doubtful objects. `proto/tidemark/internal/v1/restore.proto`
// describes their fields.

import type { OffsetRange } from '../format/object-keys.ts';

export interface RestoreRequest {
  readonly sourceCluster: string;
  readonly storedTopic: string;
  readonly generation: string;
  readonly topic: string;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
  readonly takeOver: boolean;
  readonly allowIncomplete: boolean;
  readonly detach: boolean;
  readonly validateOnly: boolean;
  readonly acceptedLosses: readonly string[];
  readonly finishUploads: boolean;
  readonly allowRepeatedJobs: boolean;
}

export interface PartitionReport {
  readonly partition: number;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly sizeBytes: number;
  readonly maxTimestampMs: number;
  readonly writtenMs: number;
  readonly notUploadedOffsets: number;
  readonly unreadableOffsets: number;
  readonly expiredOffsets: number;
  readonly damage: string;
}

export interface RestoreReport {
  readonly result: 'already-restored' | 'detached' | 'exists' | 'incomplete' | 'restored' | 'taken-over';
  readonly prefix: string;
  readonly ownsObjects: boolean;
  readonly warnings: string[];
  readonly awaitedTopics: string[];
  readonly partitions: PartitionReport[];
}

export interface DoubtfulRequest {
  readonly storedTopic: string;
  readonly deleteIds: readonly string[];
}

export interface DoubtfulFolder {
  readonly id: string;
  readonly prefix: string;
  readonly partition: number;
  readonly reason: 'conflict' | 'no-topic';
  readonly objectCount: number;
  readonly sizeBytes: number;
  readonly offsets: OffsetRange[];
  readonly keepReason: string;
  readonly isDeleted: boolean;
}

export interface DoubtfulReport {
  readonly folders: DoubtfulFolder[];
  readonly isTruncated: boolean;
}
