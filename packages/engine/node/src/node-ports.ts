// What a node needs from its process. The server process implements this with files, sockets and LevelDB, the
// simulator with simulated ports.

import type { Listener } from '@tidemark/config';
import type { GroupCoordinator } from '@tidemark/coordinators';
import type {
  BufferPool,
  Cipher,
  Clock,
  Disk,
  KeyValueStore,
  Network,
  NodeId,
  ObjectStore,
  Prng,
  PeerEndpoint,
} from '@tidemark/core';
import type { BatchWorker } from '@tidemark/log';
import type { MetadataNode, PeerDirectory } from '@tidemark/quorum';
import type { RaftObserver } from '@tidemark/raft';
import type { Codecs } from '@tidemark/record';
import type { ProducePath, ReplicaManager, ReplicaObserver } from '@tidemark/replica';

export interface NodePorts {
  readonly clock: Clock;
  readonly prng: Prng;
  /** The root of this disk is the log directory. */
  readonly disk: Disk;
  /** The path of the log directory, for error messages. */
  readonly directory: string;
  /** Maximum number of file descriptors for the log directory, see `LogDirSettings`. */
  readonly maxOpenFiles?: number | undefined;
  /** Maximum number of concurrent syncs of partitions, see `LogDirSettings`. */
  readonly maxSyncs?: number | undefined;
  /**
   * The buffer pool that the node shares with the process's listeners. By default, the node creates its own.
   */
  readonly buffers?: BufferPool | undefined;
  readonly codecs: Codecs;
  /**
   * Validates and compacts large batches off the event loop. If undefined, that work runs on the event loop.
   */
  readonly batchWorker?: BatchWorker | undefined;
  /**
   * The bucket for tiered storage. The node closes it. Undefined unless `remote.log.storage.system.enable` is
   * set.
   */
  readonly objectStore?: ObjectStore | undefined;
  /** Encrypts the credentials in backups. Without a cipher, backups omit the credentials. */
  readonly backupCipher?: Cipher | undefined;
  /** Opens the metadata store. Called while the log directory is locked. */
  readonly openStore: () => Promise<KeyValueStore>;
  /** Opens the network between the nodes and starts to accept messages from them. */
  readonly openNetwork: (peers: PeerDirectory) => Network;
  /**
   * Resolves with the ID of the node whose PEER listener has this address, or with the reason why it is
   * unknown. Needed only for `controller.quorum.bootstrap.servers`.
   */
  readonly identifyPeer?: ((endpoint: PeerEndpoint) => Promise<NodeId | string>) | undefined;
  /** The listeners of this node with the addresses that clients and other nodes use. */
  readonly advertised: readonly Listener[];
  /** Returns the ID of a new log directory, a UUID in the form of topic IDs. Default: random. */
  readonly newDirectoryId?: (() => string) | undefined;
  readonly log: NodeLogger;
  readonly failure: FatalErrorHandler;
  readonly observer: NodeObserver;
}

/** The process log. */
export interface NodeLogger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** Ends the process after a fatal failure, such as a bug or a failed disk. */
export interface FatalErrorHandler {
  /**
   * Whether `raise` was called. The node then does not hand over leadership, because its state cannot be
   * trusted.
   */
  readonly isRaised: boolean;
  raise(cause: unknown, what: string): void;
}

/** The current state of the node's disk. */
export interface DiskStatus {
  /** Says that the disk hangs, or that the node is withdrawn. Undefined if neither is the case. */
  readonly problem: string | undefined;
  /**
   * Whether the node keeps its roles because the disks of other nodes hang, too. Its probes must pass then,
   * or a supervisor would take all nodes out of service at once.
   */
  readonly isProblemShared: boolean;
  /**
   * How long the disk has made no progress with its oldest operation, in ms. The resolution is one twentieth
   * of `disk.hang.timeout.ms`.
   */
  readonly stalledMs: number;
  /**
   * The node has relinquished its partitions and the controller role, because its disk hangs and other nodes
   * can take over.
   */
  readonly isWithdrawn: boolean;
  /**
   * The nodes, possibly including this one, whose disk has a `problem`. The list is complete only on voters.
   */
  readonly hangingNodes: readonly NodeId[];
  /** What producers can still fill, in bytes. It is 0 while they are refused, and undefined if unknown. */
  readonly freeBytes: number | undefined;
}

/** Optional callbacks for metrics, readiness and checkers. */
export interface NodeObserver {
  readonly raft?: RaftObserver | undefined;
  readonly replicas?: ReplicaObserver | undefined;
  /**
   * Called before the first disk operation, and whenever `problem` or `isWithdrawn` may have changed. Always
   * with the same object.
   */
  readonly onDisk?: ((status: DiskStatus) => void) | undefined;
  /** Called with a description of the current startup stage. */
  readonly onStage?: ((stage: string) => void) | undefined;
  /** Called when the metadata replica has joined the quorum, before the broker registers. */
  readonly onMetadata?: ((metadata: MetadataNode) => void) | undefined;
  /** Called before the broker opens its partitions. */
  readonly onBroker?: ((broker: StartingBroker) => void) | undefined;
}

/** The part of a process that serves clients, as far as a shutdown needs it. */
export interface ClientFacingServer {
  /**
   * Called when other brokers have taken over this one's partitions. Resolves when the clients have had time
   * to follow them. The node serves requests meanwhile.
   */
  departed?(): Promise<void>;
  /** Ends open streams and rejects new requests. */
  stop(): void;
  /** Resolves when pending calls have ended, or after the grace period. */
  drained(): Promise<void>;
}

interface StartingBroker {
  readonly replicas: ReplicaManager;
  readonly producePath: ProducePath;
  readonly groups: GroupCoordinator;
}
