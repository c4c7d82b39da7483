// Measures how long each watched node has not responded to probes. This detects frozen nodes and nodes that
// can send but not receive. Contract: silence is measured on the `ListeningClock`, so delays of this process
// do not make other nodes look silent.

import type { ListeningClock } from '@tidemark/async';
import type { BrokerEpoch, Clock, NodeId, Timer } from '@tidemark/core';
import type { PeerChannel } from './peer-router.ts';
import { encodeReachabilityMessage } from './reachability-codec.ts';

export interface FailureDetectorOptions {
  readonly clock: Clock;
  readonly listening: ListeningClock;
  readonly channel: Pick<PeerChannel, 'sendPrefixed'>;
  /** A node is lost after this time without a response, in ms. */
  readonly timeoutMs: number;
  /** Limits the time between two rounds of probes, in ms, which is otherwise a sixth of the timeout. */
  readonly maxIntervalMs?: number;
  /** Whether a node gets a probe in every round, however long it has been silent. */
  readonly isUrgent?: (node: NodeId) => boolean;
  /** Called after every round of probes. */
  readonly onRound?: () => void;
  /** Called when this node gets responses again after it got none from any node for the whole timeout. */
  readonly onReturn?: () => void;
}

interface Peer {
  /**
   * Epoch of the broker on this node. A restarted broker does not inherit the silence of its previous
   * process.
   */
  readonly epoch: BrokerEpoch | undefined;
  respondedMs: number;
  silentMs: number;
  /**
   * True after a whole timeout without a response, until the node has responded steadily for the same time.
   */
  isLost: boolean;
  steadyMs: number;
}

const PROBES_PER_TIMEOUT = 6;
/** After this many timeouts without a response, a node is probed only in every sixth round. */
const SLOW_AFTER_TIMEOUTS = 2;
/**
 * Minimum number of nodes that must have stopped responding at about the same time before this node considers
 * itself cut off. A single silent node may be down itself.
 */
const MIN_PEERS_TO_JUDGE_ITSELF = 2;

export class FailureDetector {
  readonly #options: FailureDetectorOptions;
  readonly #intervalMs: number;
  #peers = new Map<NodeId, Peer>();
  #timer: Timer | undefined;
  #rounds = 0;
  /** The time of the latest round on the listening clock. */
  #roundMs = -Infinity;
  /**
   * The time of the latest response from any node. Infinity before the first response, so that this node does
   * not consider itself cut off while it knows nothing about its connectivity.
   */
  #lastResponseMs = Infinity;
  #absentUntilMs = -Infinity;
  /** `#lastResponseMs` on the listening clock. */
  #listenedSinceMs = Infinity;

  constructor(options: FailureDetectorOptions) {
    this.#options = options;
    const { timeoutMs, maxIntervalMs = Infinity } = options;
    this.#intervalMs = Math.max(1, Math.min(timeoutMs / PROBES_PER_TIMEOUT, maxIntervalMs));
  }

  /** Whether no node is watched. No timer runs then. */
  get isIdle(): boolean {
    return this.#timer === undefined;
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Sets the watched nodes. The state of a node is kept while its broker epoch stays the same. */
  watch(nodes: ReadonlyMap<NodeId, BrokerEpoch | undefined>): void {
    const peers = new Map<NodeId, Peer>();
    for (const [node, epoch] of nodes) {
      const known = this.#peers.get(node);
      peers.set(
        node,
        known?.epoch === epoch && known !== undefined
          ? known
          : { epoch, respondedMs: -Infinity, silentMs: 0, isLost: false, steadyMs: 0 },
      );
    }
    this.#peers = peers;
    if (peers.size === 0) this.end();
    else if (this.isIdle) {
      this.#roundMs = this.#options.listening.monotonicMs();
      this.#arm();
    }
  }

  onResponse(from: NodeId): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.silentMs = 0;
    const nowMs = this.#options.clock.monotonicMs();
    const wasAbsent = this.#haveAllStopped(nowMs - this.#lastResponseMs);
    this.#lastResponseMs = nowMs;
    this.#listenedSinceMs = this.#options.listening.monotonicMs();
    peer.respondedMs = nowMs;
    if (!wasAbsent) return;
    this.#absentUntilMs = nowMs;
    this.#options.onReturn?.();
  }

  /** Time without a response in ms, at most since the node is watched; undefined if it is not watched. */
  silentMs(node: NodeId): number | undefined {
    return this.#peers.get(node)?.silentMs;
  }

  /** The monotonic time of the node's latest response, or -Infinity. */
  respondedMs(node: NodeId): number {
    return this.#peers.get(node)?.respondedMs ?? -Infinity;
  }

  isLost(node: NodeId): boolean {
    return this.#peers.get(node)?.isLost === true;
  }

  /** Nodes that have not responded for the whole timeout. */
  get silent(): readonly NodeId[] {
    const { timeoutMs } = this.#options;
    return [...this.#peers.keys()].filter((node) => (this.silentMs(node) ?? 0) >= timeoutMs);
  }

  /**
   * End of the last period in which no other node responded for the whole timeout, in ms: `nowMs` if it is
   * ongoing, -Infinity if there was none. Pauses of this process count, because other nodes could not reach
   * it and may have replaced it.
   */
  absentUntilMs(nowMs: number): number {
    return this.#haveAllStopped(nowMs - this.#lastResponseMs) ? nowMs : this.#absentUntilMs;
  }

  /** Whether this node has listened for the whole timeout, and no other node has responded. */
  get isCutOff(): boolean {
    return this.#haveAllStopped(this.#options.listening.monotonicMs() - this.#listenedSinceMs);
  }

  /** `silentMs` is the time since the latest response from any node. */
  #haveAllStopped(silentMs: number): boolean {
    const { timeoutMs } = this.#options;
    if (silentMs < timeoutMs) return false;
    const together = [...this.#peers.values()].filter(
      ({ respondedMs }) => this.#lastResponseMs - respondedMs < timeoutMs / 2,
    );
    return together.length >= MIN_PEERS_TO_JUDGE_ITSELF;
  }

  #arm(): void {
    this.#timer = this.#options.clock.setTimer(this.#intervalMs, () => {
      this.#arm();
      this.#round();
    });
  }

  #round(): void {
    const { listening, channel, timeoutMs, isUrgent, onRound } = this.#options;
    const nowMs = listening.monotonicMs();
    const countedMs = nowMs - this.#roundMs;
    this.#roundMs = nowMs;
    this.#rounds += 1;
    for (const [node, peer] of this.#peers) {
      this.#count(peer, countedMs);
      const isSlow = peer.silentMs >= timeoutMs * SLOW_AFTER_TIMEOUTS && isUrgent?.(node) !== true;
      if (!isSlow || this.#rounds % PROBES_PER_TIMEOUT === 0) {
        channel.sendPrefixed(node, encodeReachabilityMessage({ type: 'probe' }));
      }
    }
    onRound?.();
  }

  #count(peer: Peer, countedMs: number): void {
    const { timeoutMs } = this.#options;
    const isSteady = peer.silentMs < timeoutMs / 2;
    peer.steadyMs = isSteady ? peer.steadyMs + countedMs : 0;
    peer.silentMs += countedMs;
    if (peer.silentMs >= timeoutMs) peer.isLost = true;
    else if (peer.steadyMs >= timeoutMs) peer.isLost = false;
  }
}
