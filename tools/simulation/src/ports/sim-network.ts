// SimNetwork: messages between simulated nodes. Delay, loss, duplication, reordering, slow links and
// partitions follow from the seed. Without faults, two nodes share one unbroken connection: messages arrive
// in order and at most once. A fault represents a reconnect around that message. A paused node receives its
// messages when it resumes. A missing node refuses connections. The sender usually learns of this a little
// later, when the node may be back.

import {
  joinBytes,
  totalByteLength,
  type BulkLane,
  type NetworkLane,
  type Network,
  type NetworkMessage,
  type NodeId,
} from '@tidemark/core';
import { ByteSlab } from './byte-slab.ts';
import { type SimClock } from './sim-clock.ts';
import { type SimPrng } from './sim-prng.ts';

export interface SimNetworkOptions {
  readonly clock: SimClock;
  readonly prng: SimPrng;
  /** Range of message delays in milliseconds. Default: 0.1 to 2. */
  readonly delayMs?: { readonly min: number; readonly max: number };
  /**
   * Limit for bytes in flight between two nodes, including messages held back. Beyond it, `send` returns
   * false. Default: 64 MiB.
   */
  readonly limitBytes?: number;
  /**
   * If true, messages sent before the sender was closed still arrive, as if sent by the kernel of an ended
   * process. Default: they are lost.
   */
  readonly outliveSender?: boolean;
}

/** Each fault affects one in this many messages. 0 disables it. */
export interface NetworkFaults {
  readonly dropOneIn: number;
  readonly duplicateOneIn: number;
  readonly reorderOneIn: number;
}

/** Properties of one direction between two nodes. */
export interface LinkQuality {
  /** Multiplies the delay of every message. 1 is normal. */
  readonly delayFactor: number;
  /** All messages of this lane are lost. */
  readonly lostLane?: NetworkLane;
  /** Bandwidth in bytes per millisecond. Infinity: unlimited. */
  readonly bytesPerMs: number;
  /** One in this many packets is lost. TCP sends it again after a timeout, and the rest of its lane waits. */
  readonly retransmitOneIn?: number;
  /** Replaces the network's faults on this link. */
  readonly faults: NetworkFaults | undefined;
}

export const noNetworkFaults: NetworkFaults = { dropOneIn: 0, duplicateOneIn: 0, reorderOneIn: 0 };
const GOOD_LINK: LinkQuality = { delayFactor: 1, bytesPerMs: Infinity, faults: undefined };
/**
 * Additional delay of reordered and duplicated messages, as a multiple of the longest normal delay: usually,
 * and occasionally.
 */
const LATE_FACTOR = 10;
const VERY_LATE_FACTOR = 100;
const VERY_LATE_ONE_IN = 4;
const REFUSAL_MISSED_ONE_IN = 3;
/**
 * Smaller messages share buffers. Messages with record batches keep their own, because receivers may store
 * such a buffer without copying it.
 */
const MAX_PACKED_BYTES = 96;
const REFUSAL_HEARD_WITHIN_MS = 300;
const PACKET_BYTES = 1460;
/**
 * Linux waits this long plus a round trip before it sends a packet again, and doubles the time with each
 * attempt.
 */
const MIN_RETRANSMIT_MS = 200;
/**
 * A message waits at most this long for other lanes, because connections share only the queue of a router.
 * Messages that it overtakes keep their time, so two busy lanes together exceed the bandwidth.
 */
const SHARED_QUEUE_MS = 40;
/** The parts of a slow message are reported at most this often. */
const ARRIVAL_INTERVAL_MS = 20;

interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
  queuedBytes: number;
  /** By lane: arrival time of the latest message. The next one arrives no earlier, which keeps the order. */
  readonly lastArrivalMs: Record<NetworkLane, number>;
  /** When the latest message has left the sender. */
  busyUntilMs: number;
  readonly laneBusyUntilMs: Record<NetworkLane, number>;
  readonly sentBytes: Record<NetworkLane, number>;
  isBlocked: boolean;
  quality: LinkQuality;
}

export class SimNetwork {
  faults: NetworkFaults = noNetworkFaults;
  /** The distance between any two nodes. Half of it is added to the delay of each message. */
  roundTripMs = 0;
  readonly #options: SimNetworkOptions;
  readonly #delay: { readonly min: number; readonly max: number };
  readonly #limitBytes: number;
  readonly #nodes = new Map<NodeId, SimNode>();
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();
  readonly #slab = new ByteSlab();
  /**
   * A separate stream, so that nodes that do not listen for refused connections do not consume random
   * numbers.
   */
  #refusalPrng: SimPrng | undefined;

  constructor(options: SimNetworkOptions) {
    this.#options = options;
    this.#delay = options.delayMs ?? { min: 0.1, max: 2 };
    this.#limitBytes = options.limitBytes ?? 64 * 1024 * 1024;
  }

  /** Adds a node. The id of a closed node may join again, like a restarted process. */
  join(id: NodeId): Network {
    if (this.#nodes.has(id)) throw new RangeError(`node ${id} is already on the network`);
    const node = new SimNode(id, this.#send, () => this.#nodes.delete(id));
    this.#nodes.set(id, node);
    return node;
  }

  /** Blocks all links between different groups. Nodes in no group keep all their links. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    for (const [at, group] of groups.entries()) {
      for (const from of group) {
        for (const [other, members] of groups.entries()) {
          if (other !== at) for (const to of members) this.block(from, to);
        }
      }
    }
  }

  /** Blocks one direction. */
  block(from: NodeId, to: NodeId): void {
    this.#link(from, to).isBlocked = true;
    this.#options.clock.trace.note('block', from, to);
  }

  unblock(from: NodeId, to: NodeId): void {
    this.#link(from, to).isBlocked = false;
    this.#options.clock.trace.note('unblock', from, to);
  }

  /** Makes one direction slow, narrow or faulty. Omitted properties are reset to normal. */
  setLink(from: NodeId, to: NodeId, quality: Partial<LinkQuality>): void {
    this.#link(from, to).quality = { ...GOOD_LINK, ...quality };
    this.#options.clock.trace.note('link', from, to, quality.delayFactor, quality.bytesPerMs);
  }

  /** The bytes that one direction has carried in a lane so far. */
  sentBytes(from: NodeId, to: NodeId, lane: NetworkLane): number {
    return this.#link(from, to).sentBytes[lane];
  }

  /** Holds back messages to the node, like the sockets of a stopped process. No messages are lost. */
  pause(id: NodeId): void {
    const node = this.#nodes.get(id);
    if (node !== undefined) node.held ??= [];
  }

  /** Delivers the messages held back, in order, each in its own event. */
  resume(id: NodeId): void {
    const node = this.#nodes.get(id);
    const held = node?.held;
    if (node === undefined || held === undefined) return;
    node.held = undefined;
    for (const { link, payload } of held) {
      this.#options.clock.after(0, () => this.#arrive(link, this.#nodes.get(link.from), node, payload));
    }
  }

  /** Unblocks all links and ends all faults. Paused nodes stay paused. */
  heal(): void {
    for (const links of this.#links.values()) {
      for (const link of links.values()) {
        link.isBlocked = false;
        link.quality = GOOD_LINK;
      }
    }
    this.faults = noNetworkFaults;
    this.#options.clock.trace.note('heal');
  }

  readonly #send = (from: NodeId, to: NodeId, payload: Uint8Array, lane: NetworkLane): boolean => {
    const { clock, prng } = this.#options;
    const link = this.#link(from, to);
    if (!this.#nodes.has(to)) {
      this.#refuse(link);
      return false;
    }
    if (link.queuedBytes + payload.length > this.#limitBytes) return false;
    // Copy the payload, because the sender may reuse its buffer immediately.
    const copy = payload.length <= MAX_PACKED_BYTES ? this.#slab.copy(payload) : payload.slice();
    const { delayFactor, bytesPerMs, lostLane, faults = this.faults } = link.quality;
    if (lane === lostLane || prng.chance(faults.dropOneIn)) {
      clock.trace.note('net drop', from, to, copy.length);
      return true;
    }
    const nowMs = clock.monotonicMs();
    const transferMs = copy.length / bytesPerMs;
    const startMs = Math.max(
      nowMs,
      link.laneBusyUntilMs[lane],
      Math.min(link.busyUntilMs, nowMs + SHARED_QUEUE_MS),
    );
    link.busyUntilMs = Math.max(link.busyUntilMs, nowMs) + transferMs;
    link.laneBusyUntilMs[lane] = startMs + transferMs;
    link.sentBytes[lane] += copy.length;
    const distanceMs = from === to ? 0 : this.roundTripMs / 2;
    const delay =
      this.#draw() * delayFactor +
      link.laneBusyUntilMs[lane] -
      nowMs +
      distanceMs +
      this.#retransmitMs(link, copy.length);
    if (transferMs > ARRIVAL_INTERVAL_MS) this.#reportParts(link, copy, delay - transferMs, delay);
    if (prng.chance(faults.duplicateOneIn)) this.#deliver(link, copy, delay + this.#late());
    if (prng.chance(faults.reorderOneIn)) this.#deliver(link, copy, delay + this.#late());
    else {
      link.lastArrivalMs[lane] = Math.max(link.lastArrivalMs[lane], nowMs + delay);
      this.#deliver(link, copy, link.lastArrivalMs[lane] - nowMs);
    }
    return true;
  };

  #retransmitMs({ quality: { retransmitOneIn } }: Link, bytes: number): number {
    if (retransmitOneIn === undefined) return 0;
    let delayMs = 0;
    for (let at = 0; at < bytes; at += PACKET_BYTES) {
      for (let factor = 1; this.#options.prng.chance(retransmitOneIn); factor *= 2)
        delayMs += factor * (MIN_RETRANSMIT_MS + this.roundTripMs);
    }
    return delayMs;
  }

  /** The first and the last byte of the message arrive after these delays. */
  #reportParts(link: Link, payload: Uint8Array, firstMs: number, lastMs: number): void {
    const receiver = this.#nodes.get(link.to);
    const stepMs = Math.max(ARRIVAL_INTERVAL_MS, PACKET_BYTES / link.quality.bytesPerMs);
    for (let delayMs = firstMs + stepMs; delayMs < lastMs; delayMs += stepMs) {
      this.#options.clock.after(delayMs, () => {
        if (!link.isBlocked) receiver?.receivePart(link.from, payload[0]!);
      });
    }
  }

  #deliver(link: Link, payload: Uint8Array, delayMs: number): void {
    // Deliver only to this incarnation. A node that joins later with the same id has new connections.
    const receiver = this.#nodes.get(link.to);
    const sender = this.#nodes.get(link.from);
    link.queuedBytes += payload.length;
    this.#options.clock.after(delayMs, () => this.#arrive(link, sender, receiver, payload));
  }

  #arrive(link: Link, sender: SimNode | undefined, receiver: SimNode | undefined, payload: Uint8Array): void {
    if (receiver?.held !== undefined && !receiver.closed) {
      receiver.held.push({ link, payload });
      return;
    }
    link.queuedBytes -= payload.length;
    const isLost = link.isBlocked || (sender?.closed !== false && this.#options.outliveSender !== true);
    const { trace } = this.#options.clock;
    trace.note(isLost ? 'net lost' : 'net', link.from, link.to, payload.length);
    trace.noteBytes(payload);
    if (!isLost) receiver?.receive({ from: link.from, payload });
  }

  #refuse(link: Link): void {
    const { clock, prng } = this.#options;
    const sender = this.#nodes.get(link.from);
    // Refused connections do not cross a blocked link.
    if (sender?.refusalListener === undefined || link.isBlocked) return;
    this.#refusalPrng ??= prng.fork('refusals');
    if (this.#refusalPrng.chance(REFUSAL_MISSED_ONE_IN)) return;
    clock.after(1 + this.#refusalPrng.below(REFUSAL_HEARD_WITHIN_MS), () => {
      clock.trace.note('net refused', link.from, link.to);
      sender.onConnectionRefused(link.to);
    });
  }

  #draw(): number {
    const { min, max } = this.#delay;
    return min + ((max - min) * this.#options.prng.below(1001)) / 1000;
  }

  #late(): number {
    const { prng } = this.#options;
    const factor = prng.chance(VERY_LATE_ONE_IN) ? VERY_LATE_FACTOR : LATE_FACTOR;
    return (this.#delay.max * prng.below(factor * 100 + 1)) / 100;
  }

  #link(from: NodeId, to: NodeId): Link {
    let links = this.#links.get(from);
    if (links === undefined) this.#links.set(from, (links = new Map<NodeId, Link>()));
    let link = links.get(to);
    if (link === undefined) {
      link = {
        from,
        to,
        queuedBytes: 0,
        lastArrivalMs: { control: 0, bulk: 0, calls: 0, 'large-calls': 0 },
        laneBusyUntilMs: { control: 0, bulk: 0, calls: 0, 'large-calls': 0 },
        sentBytes: { control: 0, bulk: 0, calls: 0, 'large-calls': 0 },
        busyUntilMs: 0,
        isBlocked: false,
        quality: GOOD_LINK,
      };
      links.set(to, link);
    }
    return link;
  }
}

class SimNode implements Network {
  readonly self: NodeId;
  closed = false;
  /** Messages held back while the node is paused. */
  held: { readonly link: Link; readonly payload: Uint8Array }[] | undefined;
  readonly #send: (from: NodeId, to: NodeId, payload: Uint8Array, lane: NetworkLane) => boolean;
  readonly #leave: () => void;
  refusalListener: ((peer: NodeId) => void) | undefined;
  #arrivalListener: ((from: NodeId, firstByte: number) => void) | undefined;
  #receiver: ((message: NetworkMessage) => void) | undefined;

  constructor(
    self: NodeId,
    send: (from: NodeId, to: NodeId, payload: Uint8Array, lane: NetworkLane) => boolean,
    leave: () => void,
  ) {
    this.self = self;
    this.#send = send;
    this.#leave = leave;
  }

  send(to: NodeId, payload: Uint8Array): boolean {
    return !this.closed && this.#send(this.self, to, payload, 'control');
  }

  sendBulk(to: NodeId, parts: readonly Uint8Array[], lane: BulkLane = 'bulk'): boolean {
    return !this.closed && this.#send(this.self, to, joinBytes(parts, totalByteLength(parts)), lane);
  }

  onMessage(receiver: (message: NetworkMessage) => void): void {
    this.#receiver = receiver;
  }

  onArriving(listener: (from: NodeId, firstByte: number) => void): void {
    this.#arrivalListener = listener;
  }

  receivePart(from: NodeId, firstByte: number): void {
    if (!this.closed && this.held === undefined) this.#arrivalListener?.(from, firstByte);
  }

  onRefused(listener: (peer: NodeId) => void): void {
    this.refusalListener = listener;
  }

  onConnectionRefused(peer: NodeId): void {
    // Skip paused nodes: the information would be outdated when they resume.
    if (!this.closed && this.held === undefined) this.refusalListener?.(peer);
  }

  receive(message: NetworkMessage): void {
    if (!this.closed) this.#receiver?.(message);
  }

  close(): Promise<void> {
    if (!this.closed) this.#leave();
    this.closed = true;
    return Promise.resolve();
  }
}
