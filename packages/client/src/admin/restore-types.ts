// The options and reports of restores and of doubtful objects.

/** The topics of one cluster in the bucket. */
export interface StoredTopics {
  /** The folder of the cluster. */
  readonly sourceCluster: string;
  /** The tiered topics, sorted. Some stores still list a topic whose objects are all deleted. */
  readonly topics: readonly string[];
  /** The other topics whose records are in the latest backup, sorted. The cluster's own backups do not count. */
  readonly backedUpTopics: readonly string[];
}

/** How a topic is restored. */
export interface RestoreOptions {
  /** The cluster that stored the topic, as `listStored` returns it. */
  readonly sourceCluster: string;
  /** The name in this cluster. Default: the same as in the bucket. */
  readonly as?: string | undefined;
  /** The last folder of the prefix `CLUSTER/TOPIC/GENERATION/`. Default: the latest. */
  readonly generation?: string | undefined;
  /** Default: that of the source, but at most the number of active hosts. */
  readonly replicationFactor?: number | undefined;
  /** Override the settings of the source. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /** Lets this cluster delete the objects of the source, which must never run again. Also for a topic that is already restored. */
  readonly takeOver?: boolean | undefined;
  /** Restores the topic although manifests or objects are missing. */
  readonly allowIncomplete?: boolean | undefined;
  /** Instead of a restore: if the bucket is newer than the metadata of the existing topic, the topic moves its uploads to a new prefix, and keeps reading the old one. */
  readonly detach?: boolean | undefined;
  /** A take-over that can lose records throws POLICY_VIOLATION. The message names them, and has the ID with which to accept that. */
  readonly acceptedLosses?: readonly string[] | undefined;
  /** First writes manifests below the prefix of the source, for its last segments that have none. Only for a source that is stopped. */
  readonly finishUploads?: boolean | undefined;
  /** Restores the topic of a queue although its finished jobs can run again. */
  readonly allowRepeatedJobs?: boolean | undefined;
  /** Reports the outcome without changing anything. */
  readonly validateOnly?: boolean | undefined;
}

/** How far a restored partition reaches. */
export interface RestoredPartition {
  /** The index of the partition. */
  readonly partition: number;
  /** The first offset. */
  readonly startOffset: number;
  /** The offset of the next new record. */
  readonly endOffset: number;
  /** The size of the partition's records in the object store. */
  readonly sizeBytes: number;
  /** The latest timestamp of a record, or -1. */
  readonly maxTimestampMs: number;
  /** When the source wrote the manifest, or -1. */
  readonly writtenMs: number;
  /** Committed but not uploaded at that time. Later records are missing, too. */
  readonly notUploadedOffsets: number;
  /** The number of offsets in missing or damaged objects. */
  readonly unreadableOffsets: number;
  /** Already older than `retention.ms`. */
  readonly expiredOffsets: number;
  /** Names the last missing or damaged object. Empty if there is none. */
  readonly damage: string;
}

/** The outcome of a restore. */
export interface RestoredTopic {
  /** Nothing was changed for `already-restored`, `exists` (another topic has the name) and `incomplete` (see `allowIncomplete`). */
  readonly result: 'already-restored' | 'detached' | 'exists' | 'incomplete' | 'restored' | 'taken-over';
  /** The prefix of the source topic in the bucket. */
  readonly prefix: string;
  /** Whether the topic has taken over the objects of the source. */
  readonly ownsObjects: boolean;
  /** Messages for the operator, each with its next step. */
  readonly warnings: readonly string[];
  /** Stored topics that share transactions with this one, and are not restored yet. Without them, these transactions are incomplete. */
  readonly awaitedTopics: readonly string[];
  /** Only for `restored` and `incomplete`. */
  readonly partitions: readonly RestoredPartition[];
}

/** The doubtful objects of one partition below one prefix. */
export interface DoubtfulFolder {
  /** Changes when other records or markers become doubtful. */
  readonly id: string;
  /** `CLUSTER/TOPIC/GENERATION/` */
  readonly prefix: string;
  /** The index of the partition. */
  readonly partition: number;
  /** `conflict`: the bucket shows another history of the partition. `no-topic`: no topic of this cluster uses the prefix. */
  readonly reason: 'conflict' | 'no-topic';
  /** The number of doubtful objects, including markers. */
  readonly objectCount: number;
  /** The total size of the doubtful objects. */
  readonly sizeBytes: number;
  /** The offsets of the records in the doubtful objects, each range without its `endOffset`. The last of eight ranges can include gaps. */
  readonly offsets: readonly { readonly baseOffset: number; readonly endOffset: number }[];
  /** Why they cannot be deleted. Empty if they can. */
  readonly keepReason: string;
  /** Whether this call has deleted them. */
  readonly isDeleted: boolean;
}

/** The objects of one topic name that the cluster keeps because another history may need them. */
export interface DoubtfulObjects {
  /** At most 1,000. */
  readonly folders: readonly DoubtfulFolder[];
  /** Further folders are listed after these have been deleted. */
  readonly isTruncated: boolean;
}

/** How a cluster is restored. */
export interface ClusterRestoreOptions extends Pick<
  RestoreOptions,
  'finishUploads' | 'replicationFactor' | 'validateOnly'
> {
  /** The cluster that stored the backup, as `admin.topics.listStored` returns it. */
  readonly sourceCluster: string;
  /** The ID of a backup. Default: the latest. */
  readonly backup?: string | undefined;
  /** Override the settings of the topics with records that belong to no queue. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /** Restores the cluster although objects of its topics are missing, or its passwords cannot be decrypted. */
  readonly allowIncomplete?: boolean | undefined;
}

/** How much a backup restores. */
export interface BackupContents {
  /** The users with a password. */
  readonly users: number;
  /** The entries of access control lists. */
  readonly acls: number;
  /** The users, clients and addresses with a quota. */
  readonly quotas: number;
  /** The number of namespaces. */
  readonly namespaces: number;
  /** The bindings of groups and queues to topics. */
  readonly bindings: number;
  /** Including those whose jobs are not in the bucket. */
  readonly queues: number;
  /** One for each group and partition. */
  readonly groupOffsets: number;
  /** Including delayed jobs and the waiting parents of flows. */
  readonly scheduledRecords: number;
  /** Including the cron jobs of queues. */
  readonly recurringRecords: number;
}

/** A topic of a restored cluster. */
export interface BackedUpTopic {
  /** The name of the topic. */
  readonly topic: string;
  /** The queue that the topic belongs to, or empty. */
  readonly queue: string;
  /** Whether the bucket has its records. Otherwise, it is restored without records, and continues its offsets. */
  readonly hasRecords: boolean;
  /** The offsets that it had at the backup in the partitions that start empty. */
  readonly lostOffsets: number;
  /** Only with `hasRecords`. */
  readonly partitions: readonly RestoredPartition[];
}

/** The outcome of a restore of the whole cluster. */
export interface RestoredCluster {
  /** Nothing was changed for `already-restored`, `incomplete` (see `allowIncomplete`) and `no-backup`. */
  readonly result: 'already-restored' | 'incomplete' | 'no-backup' | 'restored';
  /** The ID of the backup. */
  readonly backup: string;
  /** The moment of the backup in ms since the Unix epoch, or -1. Definitions, offsets, schedules, the states of jobs and transactions are from then. */
  readonly takenMs: number;
  /** Undefined, and `topics` is empty, if an earlier call has begun the restore. */
  readonly contents: BackupContents | undefined;
  /** Sorted by name. */
  readonly topics: readonly BackedUpTopic[];
  /** Names in the bucket whose objects were all waiting for their deletion at the backup. They are not restored. */
  readonly deletedTopics: readonly string[];
  /** Messages for the operator, each with its next step. */
  readonly warnings: readonly string[];
}
