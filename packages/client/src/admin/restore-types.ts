// Options and results of the calls that restore data from the object store or review {@link DoubtfulObjects}.

/** The topics of one cluster in the bucket. */
export interface StoredTopics {
  /** The folder of the cluster. */
  readonly sourceCluster: string;
  /** The tiered topics, sorted. Some stores still list a topic whose objects are all deleted. */
  readonly topics: readonly string[];
  /**
   * The other topics whose records are in the latest backup, sorted. The cluster's own backups do not count.
   */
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
  /**
   * The replication factor of the restored topic. Default: the factor of the source topic, but at most the
   * number of active hosts.
   */
  readonly replicationFactor?: number | undefined;
  /** Override the settings of the source. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /**
   * Makes this cluster the owner of the source topic's objects, which allows it to delete them. The source
   * cluster must never run again. This option also works for a topic that is already restored.
   */
  readonly takeOver?: boolean | undefined;
  /** Restores the topic although manifests or objects are missing. */
  readonly allowIncomplete?: boolean | undefined;
  /**
   * Detaches an existing topic instead of restoring one. If the bucket is newer than the topic's metadata,
   * the topic uploads to a new prefix from now on, and keeps reading the objects under the old prefix.
   */
  readonly detach?: boolean | undefined;
  /**
   * IDs of the losses that the operator accepts. A `takeOver` that could lose records throws
   * POLICY_VIOLATION, with a message that names the records and the ID to pass here.
   */
  readonly acceptedLosses?: readonly string[] | undefined;
  /**
   * Before the restore, writes the missing manifests for the last segments that the source uploaded. This
   * writes under the source's prefix, so the source cluster must be stopped.
   */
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
  /**
   * The number of offsets that were committed but not uploaded when the source wrote the manifest. These
   * records are missing, as are all records written later.
   */
  readonly notUploadedOffsets: number;
  /** The number of offsets in missing or damaged objects. */
  readonly unreadableOffsets: number;
  /** The number of offsets whose records are already older than `retention.ms`. */
  readonly expiredOffsets: number;
  /** Names the last missing or damaged object. Empty if there is none. */
  readonly damage: string;
}

/** The outcome of a restore. */
export interface RestoredTopic {
  /**
   * Nothing was changed for `already-restored`, `exists` (another topic has the name) and `incomplete` (see
   * `allowIncomplete`).
   */
  readonly result: 'already-restored' | 'detached' | 'exists' | 'incomplete' | 'restored' | 'taken-over';
  /** The prefix of the source topic in the bucket. */
  readonly prefix: string;
  /** Whether the topic has taken over the objects of the source. */
  readonly ownsObjects: boolean;
  /** Messages for the operator, each with its next step. */
  readonly warnings: readonly string[];
  /**
   * Stored topics that share transactions with this one, and are not restored yet. Without them, these
   * transactions are incomplete.
   */
  readonly awaitedTopics: readonly string[];
  /** The restored range of each partition. Filled only if `result` is `restored` or `incomplete`. */
  readonly partitions: readonly RestoredPartition[];
}

/** The {@link DoubtfulObjects} of one partition under one prefix of the bucket. */
export interface DoubtfulFolder {
  /**
   * The ID to pass to `deleteDoubtfulObjects`. It changes when further records or markers become doubtful.
   */
  readonly id: string;
  /** `CLUSTER/TOPIC/GENERATION/` */
  readonly prefix: string;
  /** The index of the partition. */
  readonly partition: number;
  /**
   * `conflict`: the bucket shows another history of the partition. `no-topic`: no topic of this cluster uses
   * the prefix.
   */
  readonly reason: 'conflict' | 'no-topic';
  /** The number of doubtful objects, including markers. */
  readonly objectCount: number;
  /** The total size of the doubtful objects. */
  readonly sizeBytes: number;
  /**
   * The offset ranges of the records in the doubtful objects; `endOffset` is exclusive. If there are eight
   * ranges, the last range can include gaps.
   */
  readonly offsets: readonly { readonly baseOffset: number; readonly endOffset: number }[];
  /** Why the objects cannot be deleted. Empty if they can be deleted. */
  readonly keepReason: string;
  /** Whether this call has deleted the objects. */
  readonly isDeleted: boolean;
}

/**
 * The doubtful objects of one topic name: objects in the bucket that the cluster does not delete on its own,
 * because they may belong to a different history of the topic than the one that the cluster knows.
 */
export interface DoubtfulObjects {
  /** The doubtful objects, grouped by prefix and partition. At most 1,000 folders are listed. */
  readonly folders: readonly DoubtfulFolder[];
  /** True if there are more folders. They appear once the listed folders have been deleted. */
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
  /**
   * Topic settings that override those in the backup. They apply to the topics that are restored with records
   * and are not part of a queue.
   */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /**
   * Restores the cluster although objects of its topics are missing, or its passwords cannot be decrypted.
   */
  readonly allowIncomplete?: boolean | undefined;
}

/** The number of items of each kind that a backup restores. */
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
  /** The number of queues, including queues whose jobs are not in the bucket. */
  readonly queues: number;
  /** The number of group offsets, counting one for each group and partition. */
  readonly groupOffsets: number;
  /** The number of scheduled records, including delayed jobs and the waiting parents of flows. */
  readonly scheduledRecords: number;
  /** The number of recurring records, including the cron jobs of queues. */
  readonly recurringRecords: number;
}

/** A topic of a restored cluster. */
export interface BackedUpTopic {
  /** The name of the topic. */
  readonly topic: string;
  /** The queue that the topic belongs to, or empty. */
  readonly queue: string;
  /**
   * Whether the bucket contains the topic's records. If not, the topic is restored empty, and new records
   * continue from its earlier offsets.
   */
  readonly hasRecords: boolean;
  /**
   * The number of offsets that are lost: what the partitions that are restored empty contained at the time of
   * the backup.
   */
  readonly lostOffsets: number;
  /** The restored range of each partition. Filled only if `hasRecords` is true. */
  readonly partitions: readonly RestoredPartition[];
}

/** The outcome of a restore of the whole cluster. */
export interface RestoredCluster {
  /** Nothing was changed for `already-restored`, `incomplete` (see `allowIncomplete`) and `no-backup`. */
  readonly result: 'already-restored' | 'incomplete' | 'no-backup' | 'restored';
  /** The ID of the backup. */
  readonly backup: string;
  /**
   * The moment of the backup in ms since the Unix epoch, or -1. Definitions, offsets, schedules, the states
   * of jobs and transactions are from then.
   */
  readonly takenMs: number;
  /**
   * What the backup restores. If an earlier call began the restore, this field is undefined and `topics` is
   * empty.
   */
  readonly contents: BackupContents | undefined;
  /** Sorted by name. */
  readonly topics: readonly BackedUpTopic[];
  /**
   * Topics in the bucket that are not restored, because all their objects were awaiting deletion when the
   * backup was taken.
   */
  readonly deletedTopics: readonly string[];
  /** Messages for the operator, each with its next step. */
  readonly warnings: readonly string[];
}
