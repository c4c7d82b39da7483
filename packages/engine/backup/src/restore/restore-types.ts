// The request and the report of a restore. `proto/tidemark/internal/v1/restore.proto` describes their fields.

import type { PartitionReport } from '@tidemark/tiering';

export interface ClusterRestoreRequest {
  readonly sourceCluster: string;
  readonly backup: string;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
  readonly allowIncomplete: boolean;
  readonly finishUploads: boolean;
  readonly validateOnly: boolean;
}

export interface BackupContents {
  readonly users: number;
  readonly acls: number;
  readonly quotas: number;
  readonly namespaces: number;
  readonly bindings: number;
  readonly queues: number;
  readonly groupOffsets: number;
  readonly scheduledRecords: number;
  readonly recurringRecords: number;
}

export interface BackedUpTopicReport {
  readonly topic: string;
  readonly queue: string;
  readonly hasRecords: boolean;
  readonly lostOffsets: number;
  readonly partitions: PartitionReport[];
}

export interface ClusterRestoreReport {
  readonly result: 'already-restored' | 'incomplete' | 'no-backup' | 'restored';
  readonly backup: string;
  readonly takenMs: number;
  readonly contents?: BackupContents;
  readonly topics: BackedUpTopicReport[];
  readonly deletedTopics: string[];
  readonly warnings: string[];
}
