// What a metadata node needs to know about its process, its cluster and its peers.

import type { BrokerConfig } from '@tidemark/config';
import type { Controller, ControllerCommand } from '@tidemark/controller';
import type {
  BrokerId,
  Clock,
  Failure,
  KeyValueStore,
  Network,
  NodeId,
  Offset,
  Prng,
  PeerEndpoint,
} from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import type { RaftLimits, RaftObserver, RaftStatus, RaftTiming, ReplicaKey } from '@tidemark/raft';
import type { PeerDirectory, VoterAddress } from './peer/peer-directory.ts';
import type { HardStateCopy } from './raft/hard-state-copy.ts';

export interface MetadataNodeOptions {
  readonly self: ReplicaKey;
  /** Address of this node for its peers. */
  readonly endpoint: PeerEndpoint;
  /** Whether the node has the controller role. Only controllers can be voters. */
  readonly isController: boolean;
  /** The broker in this process, if it has the broker role. */
  readonly broker: BrokerId | undefined;
  readonly clusterId: string;
  /**
   * `controller.quorum.voters`. A controller in this list can take part in the initial formation of the
   * quorum.
   */
  readonly configuredVoters: readonly VoterAddress[];
  /** Contains the configured voters and learns the addresses of other nodes. */
  readonly directory: PeerDirectory;
  /** The configuration of this node. */
  readonly config: BrokerConfig;
  readonly preferredLeader?: NodeId | undefined;
  readonly log: PartitionLog;
  /** The log was created by this start. */
  readonly isLogNew?: boolean | undefined;
  readonly store: KeyValueStore;
  readonly hardStateCopy?: HardStateCopy | undefined;
  readonly network: Network;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly controller: Controller;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  readonly sessionTimeoutMs: number;
  readonly maxWaitingCommands: number;
  /** Delay between two attempts to reach the active controller, in ms. */
  readonly retryBackoffMs: number;
  /** Maximum delay before applied metadata is written to the store, in ms. */
  readonly saveAfterMs: number;
  /**
   * The image is stored durably and old log removed after this many bytes of metadata, and at this interval
   * (0: never).
   */
  readonly snapshotEveryBytes: number;
  readonly snapshotEveryMs: number;
  readonly observer?: RaftObserver | undefined;
  /** Called while the initial formation waits for these nodes. */
  readonly onWaiting: (missing: readonly NodeId[]) => void;
  /**
   * Called when this node has joined the quorum that an operator recovered at this wall-clock time, in ms.
   */
  readonly onRecovered?: ((atMs: number) => void) | undefined;
  /** Called when this node becomes the active controller and when it stops being it. */
  readonly onActive?: ((isActive: boolean) => void) | undefined;
  /** Called on the active controller when it considers a broker dead because it refuses connections. */
  readonly onRefused?: ((broker: BrokerId) => void) | undefined;
  /**
   * Called on the active controller when it fences a broker because most of the nodes that probe that broker
   * (its witnesses) get no response.
   */
  readonly onUnreachable?: ((broker: BrokerId) => void) | undefined;
  /** Called when the active controller hands over its role, because it cannot reach these running brokers. */
  readonly onLinkCut?: ((brokers: readonly BrokerId[], successor: NodeId) => void) | undefined;
  /** Called when a periodic task of the active controller is committed. */
  readonly onTaskDone?: ((command: ControllerCommand) => void) | undefined;
  /** Called when a periodic task of the active controller failed. It is retried. */
  readonly onTaskFailed?: ((command: ControllerCommand, cause: Failure) => void) | undefined;
  /** Called on a bug, a failed disk, or metadata of another cluster. The process must end. */
  readonly onFatal: (cause: unknown) => void;
  /**
   * Whether the disk has free space for metadata. Polled once a second while the disk is full. If omitted,
   * the failed write itself is retried once a second.
   */
  readonly hasSpace?: (() => Promise<boolean>) | undefined;
  /**
   * Called when a metadata write fails, or still fails, because the disk is full. The write waits, and a
   * leader transfers its leadership.
   */
  readonly onDiskFull?: (() => void) | undefined;
}

export interface QuorumStatus extends RaftStatus {
  /** Everything below this offset is applied on this node. */
  readonly appliedOffset: Offset;
  /** Everything below this offset is in the store and can be sent as a snapshot. */
  readonly snapshotOffset: Offset;
}
