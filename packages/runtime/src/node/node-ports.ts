// What a node needs from its process. The server process implements this with files, sockets and LevelDB, the simulator with simulated ports.

import type { Clock, Disk, KeyValueStore, Listener, Network, NodeId, Prng } from '@tidemark/core';
import type { PeerEndpoint, RaftObserver } from '@tidemark/raft';
import type { Codecs } from '@tidemark/record';
import type { GroupCoordinator } from '../group/index.ts';
import type { MetadataNode } from '../metadata-node.ts';
import type { PeerDirectory } from '../peer-directory.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import type { ReplicaObserver } from '../replica-observer.ts';

export interface NodePorts {
  readonly clock: Clock;
  readonly prng: Prng;
  /** Its root is the log directory. */
  readonly disk: Disk;
  /** The path of the log directory, for error messages. */
  readonly directory: string;
  /** Maximum number of file descriptors for the log directory, see `FolderSettings`. */
  readonly maxOpenFiles?: number | undefined;
  readonly codecs: Codecs;
  /** Opens the metadata store. Called while the log directory is locked. */
  readonly openStore: () => Promise<KeyValueStore>;
  /** Opens the network between the nodes and starts to accept messages from them. */
  readonly openNetwork: (peers: PeerDirectory) => Network;
  /**
   * Resolves with the ID of the node whose PEER listener has this address, or with the reason why it is unknown. Needed only for
   * `controller.quorum.bootstrap.servers`.
   */
  readonly identifyPeer?: ((endpoint: PeerEndpoint) => Promise<NodeId | string>) | undefined;
  /** The listeners of this node with the addresses that clients and other nodes use. */
  readonly advertised: readonly Listener[];
  /** Returns the ID of a new log directory, a UUID in the form of topic IDs. Default: random. */
  readonly newDirectoryId?: (() => string) | undefined;
  readonly log: NodeLog;
  readonly failure: NodeFailure;
  readonly observer: NodeObserver;
}

/** The process log. */
export interface NodeLog {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** Ends the process after a fatal failure, such as a bug or a failed disk. */
export interface NodeFailure {
  /** Whether `raise` was called. The node then does not hand over leadership, because its state cannot be trusted. */
  readonly isRaised: boolean;
  raise(cause: unknown, what: string): void;
}

/** Optional callbacks for metrics, readiness and checkers. */
export interface NodeObserver {
  readonly raft?: RaftObserver | undefined;
  readonly replicas?: ReplicaObserver | undefined;
  /** Called with a description of the current startup stage. */
  readonly onStage?: ((stage: string) => void) | undefined;
  /** Called when the metadata replica has joined the quorum, before the broker registers. */
  readonly onMetadata?: ((metadata: MetadataNode) => void) | undefined;
  /** Called before the broker opens its partitions. */
  readonly onBroker?: ((replicas: ReplicaManager, groups: GroupCoordinator) => void) | undefined;
}

/** The part of a process that serves clients, as far as a shutdown needs it. */
export interface ClientServer {
  /** Ends open streams and rejects new requests. */
  stop(): void;
  /** Resolves when pending calls have ended, or after the grace period. */
  drained(): Promise<void>;
}
