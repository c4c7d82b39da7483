// Levels of `metadata.version` (KIP-778). A format may be written to disk or sent to another node only after the cluster has been raised to
// its level. Until then, nodes of the previous version work next to upgraded ones, and an upgrade can be rolled back.

import { METADATA_VERSION } from '@tidemark/core';

/**
 * The level from which each format may be used; see `MetadataImage.allows`. A format is anything that an earlier version would reject or
 * misread: a record, a command, a field, a message between nodes or a file. The formats of a released level never change.
 */
export const formatLevels = {
  /** Everything that the first supported version reads. */
  initial: 1,
  /** Stored settings with `flush.ms=0`, or with a `retention.bytes` below -1. */
  kafkaConfigRanges: 2,
  /** Records with timestamps before 1970. Followers at level 1 reject their batches. */
  negativeTimestamps: 2,
  /** The history of `tidemark quorum recover` in the metadata store, and the peer channel of a recovered quorum. */
  quorumRecovery: 2,
  /** Leaders send no follower across a tombstone or marker that compaction has removed. Until then, followers look for gaps themselves. */
  purgeCheck: 2,
  /** The request by which the coordinator of a share state makes the leader expire records and write dead letters without a member. */
  shareActivations: 2,
  /** The metadata records that remember the names of deleted topics. */
  deletedTopics: 2,
  /** The request with which followers get the retention floors of their leader. */
  retentionFloors: 2,
  /** The control records that close dead letters, and the request that counts the scheduled records of a partition. */
  jobStates: 2,
  /** Recurring records with five cron fields. A coordinator at level 1 would remove them after their first delivery. */
  unixCron: 2,
  /** The pages of large states in `__share_group_state`, and in the response to a new leader. */
  shareStatePages: 2,
  /** The request to verify a replica, and damaged replicas in ReportOfflineReplicas. */
  replicaRepair: 2,
  /** Namespaces: their metadata records and commands, and the requests with which brokers measure and empty them. */
  namespaces: 2,
  /** Job IDs: their state in `__share_group_state`, and the requests between leaders and to the coordinators of `__schedules`. */
  jobIds: 2,
  /** The owners of dead-letter settings: their metadata records, and the fields of commands that name the client. */
  deadLetterOwners: 2,
  /** The condition of AlterConfigs that some configs have no override. */
  expectedAbsentConfigs: 2,
  /** The owners of scheduled and recurring records, in control records and in `__schedules`. */
  scheduleOwners: 2,
  /** The last delivery of recurring records: its time in `__schedules`, and the request for it. */
  lastRuns: 2,
  /** Settings that pause a share group, limit its rate, allow one attempt or hold retention, and the requests and records that enforce them. */
  shareControls: 2,
  /** The settings `share.backlog.*`, the requests between brokers that enforce them, and the dead-letter reason `overflow`. */
  backlogLimits: 2,
  /** Moves of running groups: the mark on moved offsets in `__consumer_offsets`, and rewound ranges in `__share_group_state`. */
  groupSeeks: 2,
  /** The topic setting `access.mode`. */
  accessModes: 2,
  /** The settings for unroutable records and their owners, and forwarded records in control records and in `__schedules`. */
  unroutableRecords: 2,
  /** Tiered storage: its settings, metadata records and commands, the request for its problems, and the objects in the store. */
  tieredStorage: 2,
  /** Bindings: their metadata records and commands, and the requests for their positions. */
  bindings: 2,
  /** The filter settings of a group also apply to consumer groups. */
  consumerFilters: 2,
  /** Reads from followers: the redirects of consumers, the mark on the subscriptions of followers that have consumers, and missed deletions. */
  followerReads: 2,
  /** The `host.id` of a broker, in its registration. */
  hostIds: 2,
  /** The request with which a group coordinator gets the lag of its committed offsets from a leader. */
  consumerLag: 2,
} as const;

export type VersionedFormat = keyof typeof formatLevels;

/** Names the formats of a record type or command that was added or extended after level 1. */
export interface VersionedSchema<OptionalField extends PropertyKey = string> {
  /** The format that introduced the type. */
  readonly format?: VersionedFormat;
  /** The format that introduced each later optional field. */
  readonly fieldFormats?: { readonly [N in OptionalField]?: VersionedFormat };
}

/** The first format that `value`, a record or command of this schema, uses although `level` does not allow it. */
export function findUnsupportedFormat(
  level: number,
  { format, fieldFormats }: VersionedSchema,
  value: object,
): VersionedFormat | undefined {
  if (format !== undefined && formatLevels[format] > level) return format;
  for (const name in fieldFormats) {
    const each = fieldFormats[name]!;
    if ((value as Record<string, unknown>)[name] !== undefined && formatLevels[each] > level) return each;
  }
  return undefined;
}

/** The message for a request that needs `format` while the cluster is at `level`. `what` is the subject of the sentence. */
export function metadataVersionTooLowMessage(what: string, format: VersionedFormat, level: number): string {
  return `${what} needs ${METADATA_VERSION} ${formatLevels[format]}, but the cluster is at level ${level}. Upgrade all nodes, then run: tidemark cluster upgrade`;
}
