// One node's metadata replica and its client for the active controller. The rest of the node uses it in the
// same way on voters, observers and the leader: commands go to the active controller, and reads are served
// from the local image.

import { ListeningClock } from '@tidemark/async';
import type { ControllerCommand, MetadataImage, ResponseTo, ImageSize } from '@tidemark/controller';
import {
  type BrokerId,
  failure,
  type Failure,
  invariant,
  isFailure,
  type NodeId,
  type Offset,
  type Term,
  TidemarkError,
  type PeerEndpoint,
} from '@tidemark/core';
import {
  isSameReplica,
  type Entry,
  type InstallSnapshot,
  type ReplicaKey,
  type VoterChange,
  type VoterSet,
} from '@tidemark/raft';
import { AppliedOffsetWaiters } from './applied-offset-waiters.ts';
import { ActiveController } from './controller/active-controller.ts';
import { BrokerWatch, refusedTimeoutMs } from './controller/broker-watch.ts';
import {
  ControllerRequests,
  type ForwardedResponse,
  type ReadBarrier,
} from './controller/controller-requests.ts';
import { QuorumChanges } from './controller/quorum-changes.ts';
import type { FirstReleaseSettings } from './controller/settings-survey.ts';
import { decodeMetadataBatches } from './metadata-batch.ts';
import { MetadataCompaction } from './metadata-compaction.ts';
import type { MetadataNodeOptions, QuorumStatus } from './metadata-node-options.ts';
import { brokerRequests } from './peer/broker-requests.ts';
import { LeaderCaller, type CallOrigin } from './peer/leader-caller.ts';
import {
  serveCommands,
  serveForwardedRequests,
  serveLeaderRequests,
  type ForwardedHandler,
  type LeaderOperations,
} from './peer/leader-requests.ts';
import type { PeerDirectory } from './peer/peer-directory.ts';
import { defaultPeerRequestLimits, PeerRequests } from './peer/peer-requests.ts';
import { peerChannels, type PeerChannel, type PeerRouter } from './peer/peer-router.ts';
import type { Reachability } from './peer/reachability.ts';
import { serveSupportedMetadataVersion } from './peer/supported-metadata-version.ts';
import type { DiskSpaceGuard } from './raft/disk-space-guard.ts';
import { MetadataState, type ImageListener } from './raft/metadata-state.ts';
import { checkImage, openMetadataStorage, type MetadataStorage } from './raft/open-metadata-storage.ts';
import type { OpenedReplica } from './raft/open-replica.ts';
import { RaftQuorum } from './raft/raft-quorum.ts';
import { SnapshotSender } from './raft/snapshot-sender.ts';
import { VoterUpdater } from './raft/voter-updater.ts';

export class MetadataNode {
  readonly self: ReplicaKey;
  /** The clock for all timeouts with which this node blames another node or a client for its silence. */
  readonly listening: ListeningClock;
  /** Follows every image, so that no reader has to catch up with many changes in one turn. */
  readonly imageSize: ImageSize;
  readonly #options: MetadataNodeOptions;
  readonly #directory: PeerDirectory;
  readonly #router: PeerRouter;
  readonly #requests: PeerRequests;
  /** Heartbeats and the other `NODE_COMMANDS` have their own lane and limits, which clients cannot use up. */
  readonly #nodeCommands: PeerRequests;
  readonly #parts: Pick<MetadataStorage, 'claims' | 'fence' | 'quorumBootstrap'>;
  /** Requests to other nodes. Their kinds are in `leader-requests.ts`. */
  readonly peerRequests: Pick<PeerRequests, 'call' | 'serve'>;
  readonly #quorum: RaftQuorum;
  readonly #state: MetadataState;
  readonly #snapshots: SnapshotSender;
  readonly #active: ActiveController;
  readonly #watch: BrokerWatch;
  /** Tracks whether this node and other nodes can reach each other. */
  readonly reachability: Reachability;
  readonly #compaction: MetadataCompaction;
  readonly #barriers: AppliedOffsetWaiters;
  readonly #leader: LeaderCaller;
  readonly #changes: QuorumChanges;
  readonly #toController: ControllerRequests;
  /**
   * Keeps this node's directory ID and address up to date in the voter set. Undefined on a node without the
   * controller role, which must not vote.
   */
  readonly #updater: VoterUpdater | undefined;
  readonly #diskSpace: DiskSpaceGuard;
  #isClosing = false;
  #handleForwarded: ForwardedHandler | undefined;
  #hasFailed = false;

  private constructor(options: MetadataNodeOptions, parts: MetadataStorage) {
    const { store, diskSpace, opened, router } = parts;
    this.#diskSpace = diskSpace;
    this.self = options.self;
    this.#options = options;
    this.#directory = options.directory;
    this.#router = router;
    this.#parts = parts;
    const { clock, prng } = options;
    const listening = (this.listening = new ListeningClock(clock));
    // A fatal error stops the replica first, so that it sends nothing more and pending requests are
    // abandoned.
    const onFatal = (cause: unknown): void => this.#quorum.fail(cause);
    this.#quorum = new RaftQuorum({
      raft: this.#raftOptions(opened),
      log: options.log,
      store,
      diskSpace,
      channel: parts.fence,
      clock,
      listening,
      listener: {
        committed: (entries) => this.#committed(entries),
        install: (snapshot) => this.#install(snapshot),
        readSnapshot: (read) => this.#snapshots.read(read),
        roleChanged: () => {
          this.#active.update();
          this.#leader.leaderChanged();
          this.reachability.leaderChanged();
          if (!this.#quorum.isLeader) this.#snapshots.stop().catch(onFatal);
        },
        votersChanged: () => this.#votersChanged(),
      },
      onPeer: (replica, endpoint) => this.#directory.heard(replica, endpoint),
      onLeaderHint: (leader) => this.#directory.followLeader(leader),
      onFatal: (cause) => this.#failed(cause),
    });
    const votersAsOf = (offset: Offset): VoterSet => this.#quorum.votersAsOf(offset);
    this.#state = MetadataState.of(
      { store, clock, votersAsOf, saveAfterMs: options.saveAfterMs, onFatal },
      opened.image,
      opened.base,
    );
    this.#snapshots = new SnapshotSender({ state: this.#state, votersAsOf, clock, onFatal });
    this.#active = new ActiveController({
      controller: options.controller,
      config: options.config,
      quorum: this.#quorum,
      state: this.#state,
      clock: listening,
      prng,
      maxWaitingCommands: options.maxWaitingCommands,
      sessionTimeoutMs: options.sessionTimeoutMs,
      refusedTimeoutMs: refusedTimeoutMs(options.config),
      isReachable: (id, epoch, nowMs) => this.reachability.isReachable(id, epoch, nowMs),
      self: options.broker,
      onActive: (isActive) => this.#activated(isActive),
    });
    this.#nodeCommands = this.#requestsOn(peerChannels.nodeCommand, peerChannels.nodeCommandResponse);
    const watched = { active: this.#active, quorum: this.#quorum, state: this.#state };
    this.#watch = new BrokerWatch(options, { ...watched, router, requests: this.#nodeCommands, listening });
    this.reachability = this.#watch.reachability;
    this.#state.onImage((image) => checkImage(options, image));
    this.imageSize = options.controller.imageSize;
    this.imageSize.metadataBytes(this.image);
    this.#state.onImage((image) => this.imageSize.metadataBytes(image));
    this.#requests = this.#requestsOn(peerChannels.request, peerChannels.response);
    this.peerRequests = brokerRequests(this.#requests, options.self.nodeId, this.#state, this.reachability);
    this.#barriers = new AppliedOffsetWaiters(clock, () => this.appliedOffset);
    this.#leader = new LeaderCaller({
      self: options.self.nodeId,
      leader: () => this.#quorum.leader?.nodeId,
      requests: this.#requests,
      clock,
      retryBackoffMs: options.retryBackoffMs,
    });
    this.#changes = new QuorumChanges({
      self: options.self.nodeId,
      quorum: this.#quorum,
      directory: this.#directory,
      barriers: this.#barriers,
      clock,
      retryBackoffMs: options.retryBackoffMs,
    });
    this.#toController = new ControllerRequests({
      leader: this.#leader,
      nodeCommands: this.#nodeCommands,
      quorum: this.#quorum,
      active: this.#active,
      changes: this.#changes,
      barriers: this.#barriers,
      node: this,
      clock,
      prng,
    });
    this.#serveOthers();
    this.#compaction = new MetadataCompaction({
      state: this.#state,
      log: options.log,
      quorum: this.#quorum,
      clock,
      everyBytes: options.snapshotEveryBytes,
      everyMs: options.snapshotEveryMs,
      onFatal,
    });
    this.#updater = options.isController ? this.#updaterOf(onFatal) : undefined;
    this.#followAddresses();
  }

  /**
   * Opens the replica and joins the quorum. Stays pending while an initial formation waits for other nodes.
   * Rejects with TidemarkError when the data on disk is unreadable, inconsistent or belongs to another
   * quorum.
   */
  static async open(options: MetadataNodeOptions): Promise<MetadataNode> {
    /** Contains the node once it is constructed. */
    const opening: { node?: MetadataNode } = {};
    const parts = await openMetadataStorage(options, () => {
      if (opening.node !== undefined) opening.node.#onDiskFull();
    });
    const node = new MetadataNode(options, parts);
    opening.node = node;
    node.listening.start(options.timing.heartbeatIntervalMs);
    parts.quorumBootstrap.formed(() => node.#quorum.voters);
    options.network.onRefused?.((peer) => {
      node.#quorum.peerRefused(peer);
      node.#watch.connectionRefused(peer);
    });
    parts.fence.start(node.#quorum);
    node.#quorum.start(parts.isFirstStart);
    return node;
  }

  /** The image with all metadata that is committed and applied on this node. */
  get image(): MetadataImage {
    return this.#state.image;
  }

  /** Everything below this offset is applied on this node. */
  get appliedOffset(): Offset {
    return this.#state.position.endOffset;
  }

  /** Calls the listener after every change of the image, in order. Returns an unsubscribe function. */
  onImage(listener: ImageListener): () => void {
    return this.#state.onImage(listener);
  }

  /** The highest level of `metadata.version` that this node supports. */
  get highestLevel(): number {
    return this.#options.controller.highestLevel;
  }

  get isActive(): boolean {
    return this.#active.isActive;
  }

  /** Whether a write of metadata waits for disk space. */
  get isDiskFull(): boolean {
    return this.#diskSpace.isFull;
  }

  /** Broker sessions of the active controller. Meaningless on other nodes. */
  get sessions(): ActiveController['sessions'] {
    return this.#active.sessions;
  }

  /** Undefined unless this node is the active controller. */
  get repairStatus(): BrokerWatch['repairStatus'] {
    return this.#watch.repairStatus;
  }

  /** The quorum leader as far as this node knows. Cheaper than `quorum`. */
  get leader(): ReplicaKey | undefined {
    return this.#quorum.leader;
  }

  /** The quorum's term as far as this node knows. */
  get term(): Term {
    return this.#quorum.term;
  }

  get quorum(): QuorumStatus {
    return {
      ...this.#quorum.status,
      appliedOffset: this.appliedOffset,
      snapshotOffset: this.#state.savedPosition.endOffset,
    };
  }

  /**
   * The reason why this controller cannot vote yet, as after the replacement of its disk. Defined while the
   * current or the committed voter set lists this node ID with another directory ID.
   */
  get missingVote(): Failure | undefined {
    const isMissingIn = (voters: VoterSet): boolean =>
      voters.some((voter) => voter.nodeId === this.self.nodeId && !isSameReplica(voter, this.self));
    const committed = this.#quorum.votersAsOf(this.appliedOffset);
    return isMissingIn(committed) || isMissingIn(this.#quorum.voters) ? this.#updater?.lastError : undefined;
  }

  /** A channel for another protocol between the nodes, over the same network. */
  peerChannel(kind: number): PeerChannel {
    return this.#router.channel(kind);
  }

  addressOf(node: NodeId): PeerEndpoint | undefined {
    return this.#directory.addressOf(node);
  }

  /**
   * Submits a command to the controller on this node, without forwarding. For the active controller's own
   * periodic tasks.
   */
  submitHere<C extends ControllerCommand>(command: C): Promise<ResponseTo<C> | Failure> {
    return this.#active.submit(command);
  }

  /**
   * Submits a command to the active controller on any node and resolves once it is committed. If the
   * controller changes, the command is sent to the next one if it was certainly not executed or is
   * idempotent. Besides the command's own errors: NOT_CONTROLLER, NETWORK_EXCEPTION and
   * THROTTLING_QUOTA_EXCEEDED (nothing happened), REQUEST_TIMED_OUT (the outcome is unknown). The command is
   * not sent after the deadline of `origin`, and is not repeated once `origin` is closed.
   */
  submit<C extends ControllerCommand>(
    command: C,
    timeoutMs: number,
    origin?: CallOrigin,
  ): Promise<ResponseTo<C> | Failure> {
    if (command.type === 'registerBroker') this.#watch.settings.incarnationId = command.incarnationId;
    return this.#toController.submit(command, timeoutMs, origin);
  }

  /** Lets the active controller learn the settings of brokers that run 0.1.0. */
  askFirstReleaseWith(ask: FirstReleaseSettings): void {
    this.#watch.settings.firstRelease = ask;
  }

  /**
   * Resolves once `image` contains everything that was committed in the quorum at the time of the call. Same
   * errors as `submit`, and safe to retry.
   */
  readBarrier(timeoutMs: number): Promise<ReadBarrier | Failure> {
    return this.#toController.readBarrier(timeoutMs);
  }

  /**
   * Adds or removes one voter and resolves once the change is committed. Fails with INVALID_REQUEST or
   * REPLICA_NOT_AVAILABLE if the change is not possible. This node stops retrying once `origin` is over.
   */
  changeVoters(
    change: VoterChange,
    timeoutMs: number,
    origin?: CallOrigin,
  ): Promise<{ readonly ok: true } | Failure> {
    return this.#toController.changeVoters(change, timeoutMs, origin);
  }

  /**
   * Resolves once another node leads, or fails after the timeout. `to` undefined selects the most up-to-date
   * voter. This node stops retrying once `origin` is over.
   */
  transferLeadership(
    to: NodeId | undefined,
    timeoutMs: number,
    origin?: CallOrigin,
  ): Promise<{ readonly ok: true } | Failure> {
    return this.#toController.transferLeadership(to, timeoutMs, origin);
  }

  /**
   * Called repeatedly while this node's disk hangs. If the node leads the quorum, it hands over to
   * `successor`, if there is one.
   */
  diskHangs(successor: NodeId | undefined): void {
    this.#quorum.diskHangs(successor);
  }

  /**
   * If this node is the active controller, fences the broker now. Its heartbeats do not count for the next
   * `forMs`.
   */
  brokerWithdrew(broker: BrokerId, forMs: number): void {
    this.#watch.withdrew(broker, forMs);
  }

  /**
   * Registers the handler for client requests that other nodes forward to this one while it leads. Call once.
   */
  serveForwarded(respond: ForwardedHandler): void {
    this.#handleForwarded = respond;
    serveForwardedRequests(this.#requests, respond);
  }

  /**
   * Forwards a client request to the leader on any node (like Kafka's envelope, KIP-590). Only for reads,
   * because it retries. Same errors as `submit`, all safe to retry, and UNSUPPORTED_VERSION if the leader
   * does not know the method.
   */
  forward(
    method: string,
    request: Uint8Array,
    timeoutMs: number,
    attemptMs?: number,
  ): Promise<ForwardedResponse | Failure> {
    return this.#toController.forward(
      method,
      request,
      timeoutMs,
      () => this.#handleLocally(method, request),
      attemptMs,
    );
  }

  /** Responds to a forwarded request if this node has become the leader in the meantime. */
  async #handleLocally(method: string, request: Uint8Array): Promise<ForwardedResponse | Failure> {
    const respond = this.#handleForwarded;
    if (respond === undefined) return failure('NOT_CONTROLLER', 'This node is starting.');
    try {
      return { ok: true, response: await respond(method, request) };
    } catch (error) {
      if (error instanceof TidemarkError) return failure(error.error, error.message);
      throw error;
    }
  }

  /** Stores the applied image durably and removes log that is no longer needed. */
  compact(): Promise<void> {
    return this.#compaction.run();
  }

  /**
   * Stops deciding commands, responds to the ones already decided and leaves the quorum. Rejects when the
   * image cannot be stored; nothing is lost then because the log contains it. The caller closes the store,
   * log and network.
   */
  async close(): Promise<void> {
    this.#parts.quorumBootstrap.close();
    this.#parts.claims.close();
    this.#updater?.close();
    this.#watch.deactivate();
    this.reachability.end();
    this.listening.close();
    this.#isClosing = true;
    if (this.#diskSpace.isFull) this.#onDiskFull();
    // Waiting for the pending commands cannot hang: a leader without a majority resigns after the
    // check-quorum time and abandons them.
    await this.#active.close();
    this.#requests.close();
    this.#nodeCommands.close();
    this.#leader.close();
    this.#changes.close();
    await this.#compaction.close();
    await this.#quorum.close();
    this.#diskSpace.close();
    await this.#parts.fence.close();
    this.#barriers.close();
    await this.#snapshots.stop();
    // After a failure the image may be wrong and must not be saved.
    await this.#state.close(!this.#hasFailed);
  }

  /**
   * Handles a full disk. A closing node leaves the quorum instead of waiting for space. That is safe, because
   * it has not acknowledged any data that is not on disk.
   */
  #onDiskFull(): void {
    if (!this.#isClosing) {
      this.#quorum.onDiskFull();
      return;
    }
    this.#quorum.leave();
    this.#diskSpace.close();
  }

  #requestsOn(requestChannel: number, responseChannel: number): PeerRequests {
    const { clock, prng } = this.#options;
    return new PeerRequests({
      requests: this.#router.channel(requestChannel),
      responses: this.#router.channel(responseChannel),
      clock,
      prng,
      limits: defaultPeerRequestLimits,
      onFatal: (cause) => this.#quorum.fail(cause),
    });
  }

  /** Registers the handlers for requests of other nodes. */
  #serveOthers(): void {
    const active = this.#active;
    serveSupportedMetadataVersion(this.#requests, this.highestLevel);
    const leader: LeaderOperations = {
      get term() {
        return active.term;
      },
      submit: (command) => this.#active.submit(command),
      readIndex: () => this.#quorum.readIndex(),
      changeVoters: (change, timeoutMs) => this.#changes.changeVoters(change, timeoutMs),
      transfer: (to, timeoutMs) => this.#changes.transfer(to, timeoutMs),
    };
    serveLeaderRequests(this.#requests, this.#options.clock, leader);
    serveCommands(this.#nodeCommands, leader);
  }

  #followAddresses(): void {
    this.#state.onImage(() => this.#updateAddresses());
    this.#updateAddresses();
    this.#parts.claims.start({
      reachability: this.reachability,
      committed: () => {
        const { image, appliedOffset } = this;
        return { image, appliedOffset, voters: this.#quorum.votersAsOf(appliedOffset) };
      },
      hasLeader: () => this.leader !== undefined,
      fail: (cause) => this.#quorum.fail(cause),
    });
  }

  #votersChanged(): void {
    this.#updateAddresses();
    this.#updater?.check();
  }

  #updateAddresses(): void {
    this.#directory.update({ voters: this.#quorum.voters, image: this.image }, this.leader?.nodeId);
  }

  #updaterOf(onFatal: (cause: unknown) => void): VoterUpdater {
    const { endpoint, clock, timing } = this.#options;
    const self = { ...this.self, endpoint };
    return new VoterUpdater({
      self,
      voters: () => this.#quorum.voters,
      send: () => this.#toController.updateVoter(self),
      clock,
      backoffMs: timing.heartbeatIntervalMs,
      onFatal,
    });
  }

  #failed(cause: unknown): void {
    this.#hasFailed = true;
    this.#parts.claims.close();
    this.reachability.end();
    this.listening.close();
    this.#updater?.close();
    this.#leader.close();
    this.#changes.close();
    this.#barriers.close();
    this.#options.onFatal(cause);
  }

  #raftOptions({ hardState, voters, base, log }: OpenedReplica) {
    const { self, endpoint, prng, timing, limits, configuredVoters, preferredLeader, observer } =
      this.#options;
    return {
      self,
      endpoint,
      prng,
      timing,
      limits,
      hardState: hardState ?? { term: 0 as Term, vote: undefined },
      voters,
      log: { base, ...log },
      bootstrapNodes: configuredVoters.map(({ nodeId }) => nodeId),
      preferredLeader,
      observer,
    };
  }

  #activated(isActive: boolean): void {
    const { clusterId, onActive, onTaskFailed } = this.#options;
    if (!isActive) this.#watch.deactivate();
    else {
      this.#watch.activate();
      if (this.image.clusterId === '') {
        // A new cluster first commits its cluster id.
        const command = { type: 'registerCluster', clusterId } as const;
        void this.#active.submit(command).then((response) => {
          if (isFailure(response)) onTaskFailed?.(command, response);
        });
      }
    }
    onActive?.(isActive);
  }

  #committed(entries: readonly Entry[]): void {
    for (const { kind, payload, baseOffset, endOffset, term } of entries) {
      const position = { endOffset, term };
      if (kind === 'data') {
        const decoded = decodeMetadataBatches(payload, baseOffset);
        if (!decoded.ok) throw TidemarkError.from(decoded);
        invariant(baseOffset + decoded.records.length === endOffset, 'an entry is as wide as its records');
        this.#state.apply(baseOffset, position, decoded.records, this.#active.imageAfter(baseOffset));
      } else this.#state.apply(baseOffset, position, []);
      this.#active.applied(endOffset);
      this.#compaction.applied(payload.length);
    }
    this.#barriers.pass();
  }

  async #install(snapshot: InstallSnapshot): Promise<void> {
    await this.#state.install(snapshot);
    this.#active.update();
    this.#barriers.pass();
  }
}
