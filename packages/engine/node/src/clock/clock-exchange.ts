// Sets the `ClusterClock` of a node. Every second, the active controller reads the clocks of all hosts and
// chooses the cluster time, and every other node reads that time and its jumps from the active controller.
// The controller also collects the jumps that the others know of, so a new controller continues their hour.

import { deferred, settledWithin, type Deferred } from '@tidemark/async';
import {
  chooseClusterTime,
  clocksAgree,
  clockVotes,
  followJumps,
  isConfirmedBasis,
  jumpInDoubt,
  type ClockJump,
  type ClockReading,
  type ClusterTime,
  type JumpWitness,
} from '@tidemark/controller';
import { failure, hostLookup, type Failure, type NodeId, type Timer } from '@tidemark/core';
import { peerChannels, type MetadataNode, type PeerChannel } from '@tidemark/quorum';
import type { NodeLogger } from '../node-ports.ts';
import { decodeClockMessage, encodeClockMessage, type ClockMessage } from './clock-codec.ts';
import type { ClusterClock } from './cluster-clock.ts';
import type { JumpStore } from './jump-store.ts';

export interface ClockExchangeOptions {
  readonly clock: ClusterClock;
  readonly metadata: MetadataNode;
  readonly log: NodeLogger;
  readonly jumpStore: JumpStore;
  /** The latest confirmed wall time from before this start, or 0. */
  readonly passedMs: number;
}

/**
 * One comparison by the active controller. Readings of different rounds are never mixed, or clocks that were
 * wrong one after the other could form a majority.
 */
interface Round {
  readonly startMs: number;
  readonly nodes: ReadonlySet<NodeId>;
  readonly readings: Map<NodeId, Reading>;
}

type Reading = ClockReading & JumpWitness;

/** Also the longest round trip that counts, which limits the error of a reading. */
const ROUND_MS = 1_000;
/** The interval of requests until the node has learned the cluster time. */
const RETRY_MS = 50;
/** How long a node waits for the cluster time at its start, and for others to learn that it was accepted. */
export const MAX_CLOCK_WAIT_MS = 5 * ROUND_MS;

const CONDITIONS = {
  right: 'the clock of this host is confirmed',
  wrong: 'the clock of this host is wrong: this node uses the time of the other nodes',
  unconfirmed: 'no majority of the nodes agrees on the time: nothing is deleted by age',
  jumped: 'the cluster time has jumped ahead: the skipped time counts towards no deletion for an hour',
} as const;

export class ClockExchange {
  readonly #options: ClockExchangeOptions;
  readonly #channel: PeerChannel;
  readonly #firstTime = deferred();
  #round: Round | undefined;
  #timer: Timer | undefined;
  /** Resolves after a round in which no node had a jump in doubt. */
  #acceptance: Deferred | undefined;
  #isClosed = false;
  #logged: keyof typeof CONDITIONS = 'right';

  constructor(options: ClockExchangeOptions) {
    this.#options = options;
    this.#channel = options.metadata.peerChannel(peerChannels.clock);
    this.#channel.onMessage(({ from, payload }) => {
      const message = decodeClockMessage(payload);
      if (message !== undefined) this.#receive(from, message);
    });
    this.#tick();
  }

  /**
   * Resolves when the node has learned the cluster time. After five seconds it resolves without, so that a
   * node whose round trips are too slow to read a clock still starts. That node deletes nothing by age.
   */
  async synchronize(): Promise<void> {
    const { clock } = this.#options;
    if (clock.time?.basis !== 'majority') this.#tick();
    await settledWithin(clock, [this.#firstTime.promise], MAX_CLOCK_WAIT_MS);
  }

  /**
   * Lets the skipped time count for deletions, and returns its length in ms. Call this on the active
   * controller. Resolves when the nodes that respond have learned it. The others do so when they return.
   */
  async acceptTime(): Promise<number | Failure> {
    const { clock, log } = this.#options;
    if (!isConfirmedBasis(clock.time?.basis)) {
      return failure(
        'INVALID_REQUEST',
        'no majority of the nodes agrees on the time, so there is none to accept: synchronize the clocks, or start the stopped nodes',
      );
    }
    const { jump } = clock;
    if (jump === undefined) return 0;
    clock.acceptJumps();
    log.warn({ skippedMs: jump.byMs }, 'an operator has accepted the cluster time: the skipped time counts');
    await settledWithin(clock, [(this.#acceptance ??= deferred()).promise], MAX_CLOCK_WAIT_MS);
    return jump.byMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #tick(): void {
    const { clock, metadata } = this.#options;
    if (metadata.isActive) this.#readHosts();
    else {
      this.#round = undefined;
      if (metadata.leader !== undefined) this.#request(metadata.leader.nodeId);
    }
    this.#options.jumpStore.update();
    this.#timer?.cancel();
    this.#timer = clock.setTimer(clock.time === undefined ? RETRY_MS : ROUND_MS, () => this.#tick());
  }

  #readHosts(): void {
    const { clock, metadata } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#round !== undefined && nowMs >= this.#round.startMs + ROUND_MS) this.#finish(this.#round);
    const { self } = this.#channel;
    const round = (this.#round ??= {
      startMs: Math.floor(nowMs),
      nodes: new Set([
        self,
        ...metadata.quorum.voters.map(({ nodeId }) => nodeId),
        ...metadata.image.brokers().map(({ id }) => id as number as NodeId),
      ]),
      readings: new Map<NodeId, Reading>(),
    });
    this.#add(round, self, { hostOriginMs: clock.hostWallMs() - nowMs, ...clock.witness });
    for (const node of round.nodes) if (!round.readings.has(node)) this.#request(node);
  }

  #request(node: NodeId): void {
    const sentMs = Math.floor(this.#options.clock.monotonicMs());
    if (node !== this.#channel.self) this.#channel.send(node, encodeClockMessage({ sentMs }));
  }

  #respond(to: NodeId, sentMs: number): void {
    const { clock } = this.#options;
    const response = {
      hostMs: clock.hostWallMs(),
      clusterMs: clock.wallMs(),
      basis: clock.time?.basis,
    };
    this.#channel.send(to, encodeClockMessage({ sentMs, response, history: clock.witness.history }));
  }

  #receive(from: NodeId, { sentMs, response, history }: ClockMessage): void {
    if (response === undefined) {
      this.#respond(from, sentMs);
      return;
    }
    const { clock, metadata } = this.#options;
    const nowMs = clock.monotonicMs();
    if (sentMs > nowMs || nowMs - sentMs > ROUND_MS) return;
    // The other node has read its clock at an unknown moment of the round trip. Taking the moment that fits
    // the own time best ensures that a slow response is never mistaken for a wrong clock.
    const ownMs = clock.wallMs() - nowMs;
    const originOf = (wallMs: number): number => Math.min(Math.max(ownMs, wallMs - nowMs), wallMs - sentMs);
    // A host that was alone has company now, and has not compared the clocks yet.
    const basis = response.basis === 'alone' && !this.#sharesHost(from) ? 'earlier' : response.basis;
    const time = basis && { basis, originMs: originOf(response.clusterMs) };
    const round = this.#round;
    if (from === metadata.leader?.nodeId) {
      // A guess does not replace a better time, which the controller takes from this node in its next round.
      const isWorse = basis === 'guess' && (clock.time?.basis ?? 'guess') !== 'guess';
      // A controller that guesses has only its stored history, which does not belong to this time.
      const jumps = basis === 'guess' ? undefined : history?.jumps;
      if (time !== undefined && !isWorse) this.#set(time, jumps);
    } else if (round?.nodes.has(from) === true && sentMs >= round.startMs)
      this.#add(round, from, { hostOriginMs: originOf(response.hostMs), time, history });
  }

  #sharesHost(node: NodeId): boolean {
    const hostOf = hostLookup(this.#options.metadata.image.brokers());
    return hostOf(node) === hostOf(this.#channel.self);
  }

  #add(round: Round, node: NodeId, reading: Reading): void {
    round.readings.set(node, reading);
    if (round.readings.size === round.nodes.size) this.#finish(round);
    else if (this.#options.clock.time === undefined) {
      // A start does not wait for stopped nodes if the others are enough.
      const time = this.#choose(round);
      if (isConfirmedBasis(time.basis)) this.#set(time, this.#jumpsTo(time, round));
    }
  }

  #choose(round: Round): ClusterTime {
    const { metadata, passedMs } = this.#options;
    const voters = metadata.quorum.voters.map(({ nodeId }) => nodeId);
    const { readings, hostCount } = clockVotes(metadata.image, voters, round.readings);
    return chooseClusterTime(readings, hostCount, passedMs - round.startMs);
  }

  #jumpsTo(time: ClusterTime, round: Round): readonly ClockJump[] {
    const { clock } = this.#options;
    // The own reading is from the start of the round, and may lack a jump or its acceptance.
    const others = [...round.readings].flatMap(([node, reading]) =>
      node === this.#channel.self ? [] : reading,
    );
    return followJumps([clock.witness, ...others], time.originMs, clock.monotonicMs());
  }

  #finish(round: Round): void {
    const { clock, metadata } = this.#options;
    this.#round = undefined;
    // An active controller reaches most voters. With fewer responses, it was paused or has lost messages.
    if (2 * round.readings.size <= metadata.quorum.voters.length) return;
    const time = this.#choose(round);
    this.#set(time, this.#jumpsTo(time, round));
    const offsetsMs = new Map<number, number>();
    for (const [node, { hostOriginMs }] of round.readings) offsetsMs.set(node, hostOriginMs - time.originMs);
    metadata.sessions.reportClocks({ basis: time.basis, offsetsMs, jump: clock.jump });
    const isInDoubt = ({ history }: Reading): boolean =>
      history !== undefined && jumpInDoubt(history.jumps, history.wallMs) !== undefined;
    if ([...round.readings.values()].some(isInDoubt)) return;
    this.#acceptance?.resolve();
    this.#acceptance = undefined;
  }

  #set(time: ClusterTime, jumps: readonly ClockJump[] | undefined): void {
    const { clock, log, jumpStore } = this.#options;
    clock.set(time, jumps);
    if (!this.#isClosed) jumpStore.update();
    this.#firstTime.resolve();
    const condition = conditionOf(clock);
    if (condition === this.#logged) return;
    this.#logged = condition;
    const aheadMs = Math.round(clock.jump?.byMs ?? clock.hostWallMs() - clock.wallMs());
    log[condition === 'right' ? 'info' : 'warn']({ aheadMs }, CONDITIONS[condition]);
  }
}

function conditionOf(clock: ClusterClock): keyof typeof CONDITIONS {
  if (!isConfirmedBasis(clock.time?.basis)) return 'unconfirmed';
  if (clock.jump !== undefined) return 'jumped';
  return clocksAgree(clock.hostWallMs(), clock.wallMs()) ? 'right' : 'wrong';
}
