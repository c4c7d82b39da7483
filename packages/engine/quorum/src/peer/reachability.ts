// Nodes probe each other, brokers report unresponsive peers to the active controller, and the active
// controller fences brokers that most witnesses cannot reach, long before their session expires.
// `UnreachableBrokers` implements the rule. The same reports show `CutLinks` which single links are cut.

import { LONG_TURN_MS, type ListeningClock } from '@tidemark/async';
import {
  hasCutLink,
  isWitness,
  UnreachableBrokers,
  type BrokerImage,
  type LinkSurvey,
  type MetadataImage,
  type UnresponsiveBroker,
} from '@tidemark/controller';
import type { BrokerEpoch, BrokerId, Clock, NodeId, Timer } from '@tidemark/core';
import { FailureDetector } from './failure-detector.ts';
import type { PeerChannel } from './peer-router.ts';
import { decodeReachabilityMessage, encodeReachabilityMessage } from './reachability-codec.ts';

export interface ReachabilityOptions {
  readonly clock: Clock;
  /** The clock of the broker sessions, and of all times in the arguments of `Reachability`. */
  readonly listening: ListeningClock;
  readonly channel: PeerChannel;
  /** `broker.unreachable.timeout.ms`. 0: brokers are fenced only when their session expires. */
  readonly timeoutMs: number;
  /** A broker whose host refuses connections for this time is fenced, unless its session ends first. */
  readonly refusedTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The broker in this process, if any. */
  readonly broker: BrokerId | undefined;
  readonly image: () => MetadataImage;
  readonly leader: () => NodeId | undefined;
  readonly voters: () => readonly { readonly nodeId: NodeId }[];
  /** Whether this node is the active controller. */
  readonly isActive: () => boolean;
  /** Called on the active controller when it must fence the broker. */
  readonly onUnreachable: (broker: BrokerId) => void;
  /** Called on the active controller after each round of probes, and after reports. */
  readonly onSurvey: (survey: LinkSurvey) => void;
}

/**
 * The probe timeout as a fraction of the session timeout, if `broker.unreachable.timeout.ms` is 0. Probes are
 * needed even then: a broker's heartbeats only count as a sign of life while it also responds to probes.
 */
const PART_OF_SESSION = 1 / 3;
/**
 * While a large message from a node is arriving, that node gets an unsolicited probe response once its last
 * one is older than this fraction of the timeout.
 */
const OVERDUE_PART = 1 / 4;
/** `respondAhead` vouches for this node for at most this many timeouts after it has read a probe. */
const MAX_AHEAD_TIMEOUTS = 2;
/**
 * Brokers for which this node is no witness get this many timeouts to respond, and fewer probes. A voter must
 * report such a broker before `CutLinks` would make that voter the active controller.
 */
const LINK_TIMEOUTS = 2;

export class Reachability {
  readonly #options: ReachabilityOptions;
  readonly #timeoutMs: number;
  readonly #failureDetector: FailureDetector;
  /** Watches the unfenced brokers that `#failureDetector` leaves out, because any link can be cut. */
  readonly #linkDetector: FailureDetector;
  readonly #unreachable: UnreachableBrokers;
  readonly #returnListeners = new Set<() => void>();
  readonly #excludedUntilMs = new Map<BrokerId, number>();
  /** Map from each node that probes this node to the time at which it was last sent a response. */
  readonly #respondedMs = new Map<NodeId, number>();
  /** When the latest probe of each node was read. */
  readonly #probedMs = new Map<NodeId, number>();
  #watched:
    | { readonly image: MetadataImage; readonly isActive: boolean; readonly leader: unknown }
    | undefined;
  #evaluation: Timer | undefined;
  /** `listening.delayedMs` when `madeProgress` last responded. */
  #answeredDelayMs = 0;
  #hasReported = false;
  #isClosed = false;

  constructor(options: ReachabilityOptions) {
    this.#options = options;
    const { clock, listening, channel, refusedTimeoutMs, sessionTimeoutMs, isActive, image } = options;
    this.#timeoutMs = options.timeoutMs || Math.max(1, sessionTimeoutMs * PART_OF_SESSION);
    this.#unreachable = new UnreachableBrokers(this.#timeoutMs, sessionTimeoutMs);
    this.#failureDetector = new FailureDetector({
      clock,
      listening,
      channel,
      timeoutMs: this.#timeoutMs,
      // A probe to a dead process is also the connection attempt that its host refuses. There may be no
      // other, because Raft sends to an observer only after it has contacted the current leader.
      maxIntervalMs: refusedTimeoutMs < sessionTimeoutMs ? refusedTimeoutMs / 2 : Infinity,
      isUrgent: (node) => isActive() && image().broker(node)?.fenced === false,
      onRound: () => this.#round(),
      onReturn: () => {
        for (const listener of [...this.#returnListeners]) listener();
      },
    });
    this.#linkDetector = new FailureDetector({
      clock,
      listening,
      channel,
      timeoutMs: LINK_TIMEOUTS * this.#timeoutMs,
    });
    channel.onMessage(({ from, payload }) => this.#receive(from, payload));
  }

  /** Stops permanently. */
  end(): void {
    this.#isClosed = true;
    this.#evaluation?.cancel();
    this.#failureDetector.end();
    this.#linkDetector.end();
  }

  /**
   * Called when the metadata or the quorum leader changed. Starts watching if nothing was watched before.
   * Otherwise the next round updates the watched nodes.
   */
  changed(): void {
    if (this.#failureDetector.isIdle) this.#watch();
  }

  /** For the active controller: whether a heartbeat of the broker proves that it is alive and may serve. */
  isReachable(id: BrokerId, epoch: BrokerEpoch, nowMs: number): boolean {
    if (nowMs < (this.#excludedUntilMs.get(id) ?? -Infinity)) return false;
    return !this.#failureDetector.isLost(nodeOf(id)) && this.#unreachable.mayServe(id, epoch, nowMs);
  }

  /**
   * Whether a call to the node would probably get no response. A fenced broker may still respond, for example
   * with a full disk. This is only a hint that saves waiting.
   */
  isDown(node: NodeId): boolean {
    if (node === this.#options.channel.self) return false;
    const silentMs = this.#failureDetector.silentMs(node);
    const isFenced = this.#options.image().broker(node)?.fenced === true;
    return silentMs === undefined ? isFenced : silentMs >= (isFenced ? this.#timeoutMs / 2 : this.#timeoutMs);
  }

  /**
   * Whether the controller has found that the broker has a cut link, and it does not respond to this node.
   */
  isLinkCut(broker: number): boolean {
    return hasCutLink(this.#options.image(), broker) && this.#unreached.includes(broker as NodeId);
  }

  /**
   * Treats the broker as unreachable until `untilMs`, because it cannot serve although it responds to probes.
   * Otherwise a heartbeat that it sent before it noticed the problem could unfence it.
   */
  exclude(id: BrokerId, untilMs: number): void {
    this.#excludedUntilMs.set(id, untilMs);
  }

  /**
   * Time until which this node was paused or cut off from all others, by the monotonic clock in ms; see
   * `FailureDetector`. Other brokers may have taken over its leaderships.
   */
  get absentUntilMs(): number {
    const { clock, isActive, timeoutMs } = this.#options;
    if (timeoutMs === 0 || isActive()) return -Infinity;
    return this.#failureDetector.absentUntilMs(clock.monotonicMs());
  }

  /** Whether no other node responds although this one listens. A pause of this process is not enough. */
  get isCutOff(): boolean {
    const { isActive, timeoutMs } = this.#options;
    return timeoutMs > 0 && !isActive() && this.#failureDetector.isCutOff;
  }

  /**
   * Calls the listener when this node gets responses again after it was paused or cut off from all others.
   * Returns an unsubscribe function.
   */
  onReturn(listener: () => void): () => void {
    this.#returnListeners.add(listener);
    return () => {
      this.#returnListeners.delete(listener);
    };
  }

  /** The watched nodes that have not responded to probes for the whole timeout. */
  get silentNodes(): readonly NodeId[] {
    return this.#failureDetector.silent;
  }

  /** See `FailureDetector.respondedMs`. */
  respondedMs(node: NodeId): number {
    return this.#failureDetector.respondedMs(node);
  }

  /** How long a node has not responded to probes. Undefined if this node does not watch it. */
  silentMs(node: NodeId): number | undefined {
    return this.#failureDetector.silentMs(node);
  }

  /**
   * Reports to a new quorum leader immediately, because the unresponsive nodes may include the previous
   * leader.
   */
  leaderChanged(): void {
    this.changed();
    this.#report();
  }

  /**
   * Called when part of a large message from `from` has arrived. The part counts as a probe response, because
   * the real response may be queued behind the message. It also proves that the sender can receive, because
   * TCP stops sending without acknowledgements.
   *
   * The part is also answered like a probe, because the message saturates the link, so that the sender's real
   * probes may be lost.
   */
  messageArriving(from: NodeId): void {
    this.#onResponse(from);
    const quietMs = this.#options.clock.monotonicMs() - (this.#respondedMs.get(from) ?? Infinity);
    if (quietMs >= this.#timeoutMs * OVERDUE_PART) this.#respond(from);
  }

  /**
   * Responds to the probes that wait in the sockets during a long turn of the event loop. Only the work of
   * that turn may call this, so a node that is frozen stays silent. The responses use the bulk lane, which is
   * flushed within the turn.
   */
  respondAhead(): void {
    const { clock, channel } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [node, probedMs] of this.#probedMs) {
      if (nowMs - probedMs > MAX_AHEAD_TIMEOUTS * this.#timeoutMs) this.#probedMs.delete(node);
      else channel.sendBulk(node, [encodeReachabilityMessage({ type: 'response' })]);
    }
  }

  /**
   * Called for work that does not pass the scheduler: a message of another node, or a finished disk
   * operation. With thousands of partitions, such work alone can fill a long turn. Responds ahead once for
   * every `LONG_TURN_MS` by which the event loop is late.
   */
  madeProgress(): void {
    const { delayedMs } = this.#options.listening;
    if (this.#isClosed || delayedMs - this.#answeredDelayMs < LONG_TURN_MS) return;
    this.#answeredDelayMs = delayedMs;
    this.respondAhead();
  }

  get #unreached(): readonly NodeId[] {
    return [...this.#failureDetector.silent, ...this.#linkDetector.silent];
  }

  #onResponse(from: NodeId): void {
    this.#failureDetector.onResponse(from);
    this.#linkDetector.onResponse(from);
  }

  #respond(to: NodeId): void {
    const { clock, channel } = this.#options;
    this.#respondedMs.set(to, clock.monotonicMs());
    channel.sendPrefixed(to, encodeReachabilityMessage({ type: 'response' }));
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    const message = decodeReachabilityMessage(payload);
    if (message === undefined) return;
    switch (message.type) {
      case 'probe':
        this.#probedMs.set(from, this.#options.clock.monotonicMs());
        this.#respond(from);
        return;
      case 'response':
        this.#onResponse(from);
        return;
      case 'report': {
        const nowMs = this.#options.listening.monotonicMs();
        this.#unreachable.reported(from as number as BrokerId, message.silent, nowMs);
        this.#evaluateAfterInput();
      }
    }
  }

  #round(): void {
    this.#watch();
    this.#report();
    this.#evaluateAfterInput();
  }

  /** Waits until the pending messages are read, because a later report can withdraw an earlier one. */
  #evaluateAfterInput(): void {
    const { clock, timeoutMs, isActive } = this.#options;
    if (this.#isClosed || timeoutMs === 0 || !isActive()) return;
    this.#evaluation ??= clock.setTimer(0, () => {
      this.#evaluation = undefined;
      if (isActive()) this.#evaluate();
    });
  }

  /** On the active controller, calls `onUnreachable` for each broker that must be fenced, and `onSurvey`. */
  #evaluate(): void {
    const { listening, channel, image, broker, voters, onUnreachable, onSurvey } = this.#options;
    const nowMs = listening.monotonicMs();
    const own = { silentMs: (id: BrokerId) => this.#failureDetector.silentMs(nodeOf(id)) };
    for (const id of this.#unreachable.brokersToFence(image(), broker, own, nowMs)) onUnreachable(id);
    const quorum = { self: channel.self, voters: voters().map(({ nodeId }) => nodeId) };
    onSurvey(this.#unreachable.survey(image(), quorum, own, nowMs));
  }

  #report(): void {
    const { channel, image, leader, timeoutMs } = this.#options;
    const to = leader();
    if (timeoutMs === 0 || to === undefined || to === channel.self) return;
    const silent = this.#unreached.flatMap((node): readonly UnresponsiveBroker[] => {
      const found = image().broker(node);
      return found?.fenced === false ? [{ brokerId: found.id, brokerEpoch: found.epoch }] : [];
    });
    if (silent.length === 0 && !this.#hasReported) return;
    this.#hasReported = silent.length > 0;
    channel.sendPrefixed(to, encodeReachabilityMessage({ type: 'report', silent }));
  }

  /**
   * The active controller watches all registered brokers, including fenced ones so that they can return.
   * Other brokers watch the brokers for which they are witnesses. Voters also watch each other, and all nodes
   * watch the quorum leader. The links to all remaining unfenced brokers are probed less often.
   */
  #watch(): void {
    if (this.#isClosed) return;
    const { channel, broker, voters, timeoutMs } = this.#options;
    const image = this.#options.image();
    const isActive = this.#options.isActive();
    const leader = this.#options.leader();
    const before = this.#watched;
    if (before?.image === image && before.isActive === isActive && before.leader === leader) return;
    this.#watched = { image, isActive, leader };
    const registered = image.brokers();
    const unfenced = registered.filter(({ fenced }) => !fenced);
    const self =
      broker === undefined ? undefined : (image.broker(broker) ?? { id: broker, hostId: undefined });
    // A broker probes the brokers for which it is a witness. If several brokers share a host, one of them may
    // be no broker's witness. So a broker with a host ID also probes its own witnesses, to notice when it is
    // cut off.
    const isPeer = (other: BrokerImage): boolean =>
      self !== undefined &&
      (isWitness(self, other, unfenced) || (self.hostId !== undefined && isWitness(other, self, unfenced)));
    const watched = registered
      .filter((other) => isActive || (!other.fenced && isPeer(other)))
      .map(({ id }) => nodeOf(id));
    const isVoter = voters().some(({ nodeId }) => nodeId === channel.self);
    const quorum = isVoter ? voters().map(({ nodeId }) => nodeId) : [];
    const nodes = new Set([...watched, ...quorum, ...(leader === undefined ? [] : [leader])]);
    nodes.delete(channel.self);
    this.#failureDetector.watch(new Map([...nodes].map((node) => [node, image.broker(node)?.epoch])));
    if (timeoutMs === 0) return;
    const rest = unfenced.filter(({ id }) => nodeOf(id) !== channel.self && !nodes.has(nodeOf(id)));
    this.#linkDetector.watch(new Map(rest.map(({ id, epoch }) => [nodeOf(id), epoch])));
  }
}

const nodeOf = (id: BrokerId): NodeId => id as number as NodeId;
