// The interface between the simulator and its nodes. A `NodeFactory` connects the simulated world with
// production code. production-node.ts contains the factory for complete nodes.

import type { BrokerConfig, Listener } from '@tidemark/config';
import type { GroupCoordinator } from '@tidemark/coordinators';
import type {
  BufferPool,
  Failure,
  Network,
  NodeId,
  ObjectStore,
  Offset,
  Term,
  PeerEndpoint,
} from '@tidemark/core';
import type { ClientFacingServer, OpenNode } from '@tidemark/node';
import type { RaftObserver, ReplicaKey, Role, Voter, VoterSet } from '@tidemark/raft';
import type { ProducePath, ReplicaManager } from '@tidemark/replica';
import type { NodeSimClock } from '../../ports/node-sim-clock.ts';
import type { SimDisk } from '../../ports/sim-disk.ts';
import type { SimKeyValueStore } from '../../ports/sim-key-value.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';

/** The environment of one incarnation. */
export interface NodeEnv {
  readonly self: ReplicaKey;
  readonly endpoint: PeerEndpoint;
  /** 1, 2, 3 ... over all incarnations of the node id. */
  readonly incarnation: number;
  readonly clock: NodeSimClock;
  readonly disk: SimDisk;
  readonly store: SimKeyValueStore;
  readonly network: Network;
  /** Whether messages need the address of their receiver; see `addressed-network.ts`. */
  readonly hasAddresses: boolean;
  readonly objectStore: ObjectStore;
  readonly buffers: BufferPool;
  readonly prng: SimPrng;
  readonly observer: RaftObserver;
  /** The initial voters. A founder starts with these and an empty log directory. */
  readonly initialVoters: VoterSet;
  /** Whether the node starts as an initial voter with an empty log directory. */
  readonly isFounder: boolean;
  /** Nodes to query for the leader. */
  readonly bootstrapNodes: readonly NodeId[];
  readonly timing: ClusterTiming;
  /** Called after every change of the image, in order. */
  readonly onImage: (image: ImageView) => void;
  /**
   * Called when the node starts to lead a partition, or when the high watermark of a partition that it leads
   * advances.
   */
  readonly onCommitted: (topic: string, partition: number) => void;
  /** The node's broker was replaced or removed. The process ends and is restarted. */
  readonly onFenced: (cause: Pick<Failure, 'error'>) => void;
  /** A fatal error that ends the process. */
  readonly onFatal: (cause: unknown) => void;
}

/** In milliseconds. */
export interface ClusterTiming {
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly checkQuorumMs: number;
  readonly lingerMs: number;
}

export interface TopicView {
  readonly id: string;
  /** The value written by the last `setValue`, or undefined. */
  readonly value: string | undefined;
}

/** A node's metadata image, as the checkers see it. */
export interface ImageView {
  /** Offset of the last applied record, or -1. */
  readonly offset: number;
  topic(name: string): TopicView | undefined;
  topicNames(): Iterable<string>;
  /** Equal images have equal digests. The cost may be proportional to the size of the image. */
  digest(): string;
  /** Violated invariants of this image, or of the transition from `previous`. */
  problems(previous: ImageView | undefined): readonly string[];
}

interface NodeStatus {
  readonly role: Role;
  readonly term: Term;
  readonly leader: ReplicaKey | undefined;
  readonly voters: VoterSet;
  readonly commitOffset: Offset;
  readonly logEndOffset: Offset;
}

/** A partition according to one node's metadata. */
export interface PartitionMetadata {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** -1: no leader. */
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** Eligible leader replicas. */
  readonly elr: readonly number[];
}

export const kafkaListenerAt = (host: string): Listener => ({
  name: 'KAFKA',
  kind: 'KAFKA',
  host,
  port: 9_092,
});

/** A broker that serves clients. See `clients/sim-listener.ts`. */
export interface ServingBroker {
  readonly env: Pick<NodeEnv, 'buffers' | 'clock' | 'onFatal'>;
  readonly config: BrokerConfig;
  readonly node: OpenNode;
  /** Set by the first client that connects. */
  clients: ClientFacingServer | undefined;
  /** Closes the connections of Kafka clients. Called when the node withdraws, as in a server process. */
  disconnect?: () => void;
}

export interface SimulatedNode {
  /** Undefined until the broker is unfenced, and for nodes that do not serve clients. */
  readonly serving?: ServingBroker | undefined;
  /** True while a broker has joined the quorum, but has not finished its start. */
  readonly isStarting?: boolean;
  readonly image: ImageView;
  readonly status: NodeStatus;
  /** Whether the node also stores records, not only metadata. */
  readonly holdsRecords: boolean;
  /** The node's partitions. Undefined until its broker has registered and opened them. */
  readonly replicas: ReplicaManager | undefined;
  /** Set together with `replicas`. */
  readonly producePath: ProducePath | undefined;
  /** The groups that the node coordinates. Undefined while `replicas` is, and for nodes without groups. */
  readonly groups?: GroupCoordinator | undefined;
  /** The topic's partitions according to this node's metadata. */
  partitionsOf(topic: string): readonly PartitionMetadata[];
  /**
   * The directory id with which the broker registered, according to this node's metadata. Undefined if it
   * never registered.
   */
  registeredDirectory(broker: NodeId): string | undefined;
  /** According to this node's metadata. Undefined if the broker never registered. */
  isFenced(broker: NodeId): boolean | undefined;
  /** Elects the preferred leader of every partition, if it is in sync. */
  electPreferred(timeoutMs: number): Promise<{ readonly ok: true } | Failure>;
  reassign(
    topic: string,
    partition: number,
    replicas: readonly number[],
    timeoutMs: number,
  ): Promise<{ readonly ok: true } | Failure>;
  /** `replicas` 0 uses the default. */
  createTopic(
    name: string,
    partitions: number,
    replicas: number,
    timeoutMs: number,
  ): Promise<{ readonly ok: true; readonly id: string } | Failure>;
  /** Replaces the value of the topic. */
  setValue(name: string, value: string, timeoutMs: number): Promise<{ readonly ok: true } | Failure>;
  deleteTopic(name: string, timeoutMs: number): Promise<{ readonly ok: true } | Failure>;
  readBarrier(timeoutMs: number): Promise<{ readonly ok: true; readonly offset: Offset } | Failure>;
  changeVoters(
    change:
      | { readonly type: 'add'; readonly voter: Voter }
      | { readonly type: 'remove'; readonly replica: ReplicaKey },
    timeoutMs: number,
  ): Promise<{ readonly ok: true } | Failure>;
  transferLeadership(to: NodeId | undefined, timeoutMs: number): Promise<{ readonly ok: true } | Failure>;
  /**
   * Shuts down cleanly: hands over leaderships and closes. Calls `onStopping` when the node rejects new
   * requests.
   */
  close(onStopping: () => void): Promise<void>;
}

/** Resolves when the node is running. A rejection ends its process. */
export type NodeFactory = (env: NodeEnv) => Promise<SimulatedNode>;
