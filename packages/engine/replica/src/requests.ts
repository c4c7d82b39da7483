// Requests and responses of the replica manager, independent of any wire protocol. The protocol layers
// translate.

import type {
  BrokerId,
  BufferLease,
  Failure,
  IsolationLevel,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  TimestampMs,
  TopicId,
  TopicName,
} from '@tidemark/core';
import type { AbortedTransaction } from '@tidemark/log';
import type { RecordSelector } from './fetch/batch-trimmer.ts';
import type { ProduceStage } from './replica-observer.ts';

/**
 * A partition by topic name, topic id, or both. If both are given they must match. Results contain as much as
 * is known, also on errors.
 */
export interface PartitionAddress {
  readonly topic: TopicName | undefined;
  readonly topicId: TopicId | undefined;
  readonly partition: PartitionIndex;
}

/** The leader that a client should use instead. */
export interface LeaderHint {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

/** Trace of one produce request. */
export interface ProduceTrace {
  /** Reports the duration of a stage that has just ended for one partition. */
  staged(stage: ProduceStage, partition: PartitionAddress, durationMs: number): void;
}

export type AcksLevel = 'none' | 'leader' | 'all';

export interface ProducePartition {
  readonly address: PartitionAddress;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;
  /** Complete consecutive batches. The log takes ownership and modifies them in place. */
  readonly bytes: Uint8Array;
  /** The producer can resend the records in smaller batches. */
  readonly canSplit?: boolean | undefined;
}

/**
 * Called for every successful append to a partition, but not for duplicates. On the hot path, so it must be
 * fast.
 */
export interface AppendObserver {
  appended(topic: string, partition: number, bytes: number, records: number): void;
}

export interface ProduceRequest {
  readonly acks: AcksLevel;
  /** Maximum time to wait for the acknowledgement, in ms. */
  readonly timeoutMs: number;
  readonly partitions: readonly ProducePartition[];
  /** Required for transactional batches. The caller must have authorized it. */
  readonly transactionalId?: string | undefined;
  /** The transaction completes a job of this queue. The caller must have authorized that. */
  readonly sourceQueue?: string | undefined;
  /** The producer's user, who becomes the owner of its scheduled records. */
  readonly principal?: string | undefined;
  /** A broker has packed the batches for its client, so they get the topic's `compression.type`. */
  readonly isPackedByBroker?: boolean | undefined;
  /**
   * Counts further bytes against the producer's quota: compressed scheduled records are stored and delivered
   * without compression.
   */
  readonly charge?: ((bytes: number) => void) | undefined;
  /** Counts validation that happens after the call against the producer's `request_percentage`. */
  readonly chargeTime?: ((workedMs: number) => void) | undefined;
  /** See `TransactionVerificationRequest`. Default: false. */
  readonly supportsJoin?: boolean | undefined;
  /** Receives the duration of each stage, if the request is traced. */
  readonly trace?: ProduceTrace | undefined;
  readonly traffic?: AppendObserver | undefined;
  /** An attempt up to this long ago may have stored some of the records. See `produce/resent-batch.ts`. */
  readonly resendAgeMs?: number | undefined;
}

/** The result of a successful append. */
interface AppendReceipt {
  readonly baseOffset: Offset;
  /** -1 if the topic uses CreateTime. */
  readonly logAppendTimeMs: TimestampMs;
  readonly logStartOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly inSyncReplicas: readonly BrokerId[];
  readonly onDisk: boolean;
  readonly duplicate: boolean;
  /** The indexes of the records that were dropped because their job ID is taken. Absent if there are none. */
  readonly duplicateJobs?: readonly number[];
  /**
   * The indexes of the records for which an earlier job with their ID was cancelled. Absent if there are
   * none.
   */
  readonly replacingJobs?: readonly number[];
  /** Where the records that were dropped because of their record IDs were first stored, if there are any. */
  readonly originals?: readonly OriginalRecord[];
}

/** Where an earlier attempt has stored the record with this index in the request. -1 stands for unknown. */
export interface OriginalRecord {
  readonly index: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

export interface ProduceOutcome extends PartitionAddress {
  readonly failure?: Failure;
  readonly leaderHint?: LeaderHint;
  readonly receipt?: AppendReceipt;
}

export interface FetchPartition {
  readonly address: PartitionAddress;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;
  readonly fetchOffset: Offset;
  /**
   * The leader epoch of the record before `fetchOffset`. A follower serves the fetch only if its log agrees.
   */
  readonly lastFetchedEpoch?: LeaderEpoch | undefined;
  readonly maxBytes: number;
}

/** The rack and the name of a consumer that can be redirected to another replica. */
export interface ReaderLocation {
  /** `client.rack`; not empty. */
  readonly rack: string;
  /** Identifies the consumer, and is the same in all fetches of a consumer. It need not be unique. */
  readonly client: string;
}

/** Counts filtering against the reader's quotas. */
export interface ScanMeter {
  /** `removedBytes` were read, but are not sent. */
  charge(workedMs: number, removedBytes: number): void;
  /** How long the reader must wait before its next read, in ms. */
  readonly waitMs: number;
}

export interface ReaderFilter {
  /** The reader's own bindings. Without them, the bindings and filter settings of `groupId` apply. */
  readonly bindings: RecordSelector | undefined;
  readonly groupId: string;
  readonly meter: ScanMeter;
}

/** The memory of a reader's responses. A fetch reserves it before it reads. */
export interface ResponseMemory {
  /** The largest amount to reserve at once. */
  readonly maxBytes: number;
  tryAcquire(bytes: number): boolean;
  /** Resolves with false if the reader is gone before memory is free. */
  acquire(bytes: number): Promise<boolean>;
  /** A negative amount counts bytes beyond the reservation, because a first batch can have any size. */
  release(bytes: number): void;
}

export interface FetchRequest {
  /** The batches of the response stay reserved in it. Only readers within the node have none. */
  readonly memory?: ResponseMemory | undefined;
  readonly location?: ReaderLocation | undefined;
  readonly filter?: ReaderFilter | undefined;
  readonly maxWaitMs: number;
  /** With `read_committed` only bytes below the last stable offset count. */
  readonly minBytes: number;
  /** The first batch can exceed it. With 0, the response has only the partitions' offsets and errors. */
  readonly maxBytes: number;
  /** Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
  readonly partitions: readonly FetchPartition[];
  /**
   * A lease on pooled buffers that is used for this fetch only. The batches of the response are valid until
   * the lease is released. Without a lease, they stay valid.
   */
  readonly lease?: BufferLease | undefined;
}

export interface FetchOutcome extends PartitionAddress {
  /** A redirect: the consumer must fetch from this broker. There are no batches and no failure. */
  readonly preferredReadReplica?: BrokerId;
  readonly failure?: Failure;
  readonly leaderHint?: LeaderHint;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  readonly leaderEpoch: number;
  /**
   * The aborted transactions with records in `parts`, which the reader must skip. Only for `read_committed`.
   */
  readonly aborted: readonly AbortedTransaction[];
  /** Complete consecutive batches as stored. The first one may begin before the requested offset. */
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** Size of the batches before the reader's filter was applied. Set only if `parts` were filtered. */
  readonly scannedBytes?: number;
  /** Set if there are no batches because they are being downloaded. See `PendingRead`. */
  readonly download?: Promise<void>;
  /** Set if there are no batches because their download has to wait. See `PostponedRead`. */
  readonly isPostponed?: true;
  /** The offset for the next fetch. */
  readonly nextOffset: Offset;
}

export interface ReplicaFetchResult {
  readonly outcomes: readonly FetchOutcome[];
  /**
   * If above 0, the client must wait this long before its next fetch, in ms. Set when too many fetches are
   * waiting.
   */
  readonly throttleMs: number;
}

/** A timestamp in ms since the Unix epoch, or a special position. */
export type OffsetQuery =
  | { readonly kind: 'timestamp'; readonly timestampMs: TimestampMs }
  | { readonly kind: SpecialOffset };
type SpecialOffset = 'start' | 'end' | 'max-timestamp' | 'local-start' | 'last-uploaded' | 'next-upload';

export interface ListOffsetsPartition {
  readonly address: PartitionAddress;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;
  readonly query: OffsetQuery;
  /** If this group is bound to the topic, the offset of its first binding replaces the query. */
  readonly groupId?: string | undefined;
  /** With `read_committed` the partition ends at the last stable offset. Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
}

export interface ListOffsetsOutcome extends PartitionAddress {
  readonly failure?: Failure;
  /** `offset` is that of the group's first binding. */
  readonly isBound?: boolean;
  /** -1 when no record is at or after the timestamp. */
  readonly offset: number;
  readonly timestampMs: TimestampMs;
  readonly leaderEpoch: number;
}

export interface EpochEndPartition {
  readonly address: PartitionAddress;
  readonly currentLeaderEpoch: LeaderEpoch | undefined;
  readonly leaderEpoch: LeaderEpoch;
}

export interface EpochEndOutcome extends PartitionAddress {
  readonly failure?: Failure;
  readonly leaderEpoch: number;
  readonly endOffset: number;
}

export interface DeleteRecordsPartition {
  readonly address: PartitionAddress;
  /** The new log start offset; `undefined` selects the high watermark. */
  readonly beforeOffset: Offset | undefined;
}

export interface DeleteRecordsOutcome extends PartitionAddress {
  readonly failure?: Failure;
  readonly logStartOffset: number;
}

/** A follower's state as known by the leader. */
interface FollowerDescription {
  readonly broker: BrokerId;
  /** The follower's log end offset, or -1 if the leader does not know it. */
  readonly logEndOffset: number;
  /** The follower has durably replicated everything below this offset; -1 if unknown. */
  readonly acknowledgedOffset: number;
  readonly isInSync: boolean;
  /** 0 if the follower is caught up; Infinity if it never was. */
  readonly lagMs: number;
}

interface LeaderDescription {
  readonly role: 'leader';
  /** Log end offset at the start of this leadership. Records below it were appended by earlier leaders. */
  readonly epochStartOffset: Offset;
  /**
   * The controller has not responded for a whole session timeout. The leader accepts and acknowledges
   * nothing.
   */
  readonly isIsolated: boolean;
  readonly followers: readonly FollowerDescription[];
  /** Why acks=all would currently be rejected. */
  readonly rejection: Failure | undefined;
}

export interface FollowingDescription {
  readonly role: 'follower';
  readonly leader: BrokerId | -1;
  readonly state: 'idle' | 'fetching' | 'truncating' | 'waiting';
  /** Why the follower waits, as reported by the leader or the log. */
  readonly rejection: Failure | undefined;
}

/** The partition is between two roles, and waits until its log has no write or truncation in progress. */
interface RoleTransitionDescription {
  readonly role: 'changing';
}

export interface ReplicaDescription {
  readonly topic: TopicName;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly isLeader: boolean;
  readonly inSync: boolean;
  readonly leaderEpoch: LeaderEpoch;
  /** Leader epochs in the log with their start offsets, oldest first. */
  readonly leaderEpochs: readonly { readonly epoch: number; readonly startOffset: number }[];
  readonly roleState: LeaderDescription | FollowingDescription | RoleTransitionDescription;
  readonly logStartOffset: Offset;
  /** Records below it are only in the object store. */
  readonly localLogStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  readonly logEndOffset: Offset;
  readonly flushedOffset: Offset;
  readonly sizeBytes: number;
  readonly segmentCount: number;
  /** See `PartitionLog.delayedPurges`. */
  readonly delayedPurges: number;
  /** A damaged batch and the state of its repair; undefined if none is known. */
  readonly damage: string | undefined;
  /**
   * Largest timestamp of the last batch in the oldest open transaction, in ms since the Unix epoch; undefined
   * if none is open.
   */
  readonly oldestTransactionMs: TimestampMs | undefined;
}
