// Inputs of a replica: the partition and brokers in the metadata, its log, and its settings. The types are
// subsets of the controller's images and of the log, which can be passed directly.

import type { BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch } from '@tidemark/core';

/** A partition in the metadata. Compatible with the controller's `PartitionImage`. */
export interface PartitionView {
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  /** Eligible leader replicas (KIP-966). Default: none. */
  readonly elr?: readonly BrokerId[];
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  readonly leaderRecoveryState: 'recovered' | 'recovering';
}

/** A registered broker. Compatible with the controller's `BrokerImage`. */
export interface BrokerView {
  readonly epoch: BrokerEpoch;
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  readonly impairments?: readonly { readonly kind: string }[] | undefined;
}

export type BrokerLookup = (id: BrokerId) => BrokerView | undefined;

export interface LeaderSettings {
  /** `min.insync.replicas`, limited to the number of replicas. */
  readonly minInsyncReplicas: number;
  /** `replica.lag.time.max.ms`. */
  readonly replicaLagTimeMaxMs: number;
}

/** The end offset of an epoch in a log. The epoch is the largest one at or below the requested one. */
export interface EpochEnd {
  readonly epoch: LeaderEpoch;
  readonly endOffset: Offset;
}

/**
 * The parts of its log that a leader uses. The leader's own epoch is assigned in the log even before the
 * first append.
 */
export interface LeaderLog {
  readonly logStartOffset: Offset;
  /** End of the written and readable data. */
  readonly logEndOffset: Offset;
  /** Compaction has removed no tombstone and no transaction marker at or above this offset. */
  readonly purgeOffset: Offset;
  /** A counter that rises whenever compaction removes tombstones or transaction markers. */
  readonly purgeCount: number;
  /** Undefined if the epoch is above the latest one or if no epoch is known. */
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd | undefined;
  /** The epoch of the batch that contains the offset; undefined if unknown. */
  epochAt(offset: Offset): LeaderEpoch | undefined;
}

/** The parts of its log that a follower uses. */
export interface FollowerLog {
  readonly logStartOffset: Offset;
  /** The offset after the last batch, including queued writes. */
  readonly nextOffset: Offset;
  /** The end of the part that this replica has compacted; the log start offset if there is none. */
  readonly firstDirtyOffset: Offset;
  /** Undefined if no transaction is open. */
  readonly oldestTransaction?: object | undefined;
  /** The epoch of the latest batch, or a later one that was assigned without records. */
  readonly latestEpoch: LeaderEpoch | undefined;
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd | undefined;
  /** The epoch of the batch that contains the offset; undefined if unknown. */
  epochAt(offset: Offset): LeaderEpoch | undefined;
}
