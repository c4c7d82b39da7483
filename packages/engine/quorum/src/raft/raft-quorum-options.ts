// What a `RaftQuorum` needs from its node, and the events that it reports.

import type { ListeningClock } from '@tidemark/async';
import type { Clock, PeerEndpoint } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import type {
  Entry,
  RaftOptions,
  Ready,
  ReplicaKey,
  Voter,
  SnapshotChunk,
  SnapshotRead,
} from '@tidemark/raft';
import type { PeerChannel } from '../peer/peer-router.ts';
import type { DiskSpaceGuard } from './disk-space-guard.ts';
import type { MetadataStore } from './metadata-store.ts';

/** The part of a `PartitionLog` opened with `metadataLogConfig` that the quorum uses. */
export type MetadataLog = Pick<
  PartitionLog,
  | 'append'
  | 'read'
  | 'flush'
  | 'truncateTo'
  | 'truncateFullyAndStartAt'
  | 'nextOffset'
  | 'logStartOffset'
  | 'logEndOffset'
  | 'sizeBytes'
  | 'runRetention'
  | 'checkpoint'
>;

/** Receives committed entries and events of the quorum. */
interface QuorumListener {
  /** Called synchronously, in offset order, once for each offset. Includes entries of Raft itself. */
  committed(entries: readonly Entry[]): void;
  /** Replaces everything applied with a snapshot. Must resolve when the snapshot is stored. */
  install(snapshot: NonNullable<Ready['install']>): Promise<void>;
  readSnapshot(read: SnapshotRead): Promise<SnapshotChunk | undefined>;
  /**
   * Called when the role, term or leader changed, or when the leader began to serve. Earlier proposals of
   * this node may be lost.
   */
  roleChanged(): void;
  /** Called when another voter set took effect, before any message is sent to its voters. */
  votersChanged(): void;
}

export interface RaftQuorumOptions {
  readonly raft: Omit<RaftOptions, 'observer'> & Pick<RaftOptions, 'observer'>;
  readonly log: MetadataLog;
  readonly store: MetadataStore;
  readonly diskSpace: Pick<DiskSpaceGuard, 'persist' | 'isFull'>;
  readonly channel: Pick<PeerChannel, 'onArriving' | 'onMessage' | 'sendPrefixed'>;
  readonly clock: Clock;
  readonly listening: ListeningClock;
  readonly listener: QuorumListener;
  /** Called when a replica announced its own address. */
  readonly onPeer: (replica: ReplicaKey, endpoint: PeerEndpoint) => void;
  /** Called when another node has named the leader that this replica looks for. */
  readonly onLeaderHint: (leader: Voter) => void;
  readonly onFatal: (cause: unknown) => void;
}
