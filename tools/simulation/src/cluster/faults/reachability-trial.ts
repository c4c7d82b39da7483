// Ends some runs, after everything has healed. First come busy nodes, short pauses and one broken link, for
// which no broker may be fenced. Then a leader is frozen, isolated, or blocked in one direction. It must be
// replaced in time and must not return before it has healed.

import { hasCutLink } from '@tidemark/controller';
import { type NodeId } from '@tidemark/core';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { partitionStatesOf, RECORD_TOPIC } from '../checkers/replica-checks.ts';
import { type SimHost } from '../nodes/sim-host.ts';
import { type SimulatedNode } from '../nodes/simulated-node.ts';
import { type SimWorld } from '../nodes/sim-world.ts';
import { runBusyTrial } from './busy-trial.ts';

export const reachabilityFaults = ['frozen', 'isolated', 'cannot-receive', 'cannot-send'] as const;
export type ReachabilityFault = (typeof reachabilityFaults)[number];

/** Shorter than the timeout of every variant, including a round of probes in progress. */
const MAX_BACKOFF_MS = 250;
const PAUSES = 4;
const BETWEEN_PAUSES_MS = 150;
/** Longer than the timeout, shorter than a session. */
const BROKEN_LINK_MS = 700;
/** Time after which all nodes respond again. */
const REST_MS = 1_000;
const SLICE_MS = 20;
/** Time within which every broker must serve again after the last fault has ended. */
const RETURN_MS = 10_000;
/** A link counts as cut for this long after its last outage. */
const CUT_LINK_HOLD_MS = 10_000;

export class ReachabilityTrial {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  readonly #trouble: ReachabilityFault;
  /** Time within which an unreachable leader must be replaced. */
  readonly #limitMs: number;

  constructor(world: SimWorld, prng: SimPrng, trouble: ReachabilityFault, limitMs: number) {
    this.#world = world;
    this.#prng = prng;
    this.#trouble = trouble;
    this.#limitMs = limitMs;
  }

  async run(): Promise<void> {
    // A session whose heartbeats were lost in the last faults can still expire.
    await this.#world.clock.advance(REST_MS);
    await waitUntilAllBrokersServe(this.#world);
    if (this.#world.violations.first === undefined) await runBusyTrial(this.#world, this.#prng.fork('busy'));
    await this.#sparesTheHealthy();
    if (this.#world.violations.first === undefined) await this.#replacesTheUnreachable();
  }

  async #sparesTheHealthy(): Promise<void> {
    if (this.#world.violations.first !== undefined) return;
    const { clock, hosts, network } = this.#world;
    await this.#watch(REST_MS);
    for (let pause = 0; pause < PAUSES; pause++) {
      const host = hosts[this.#prng.below(hosts.length)]!;
      host.pause();
      await clock.advance(50 + this.#prng.below(MAX_BACKOFF_MS - 50));
      host.resume();
      await this.#watch(BETWEEN_PAUSES_MS);
    }
    await this.#watch(REST_MS);
    // Block only the link between these two. The controller still reaches both.
    const controller = this.#world.leader();
    const [one, other] = hosts.filter((host) => host !== controller);
    if (one === undefined || other === undefined) return;
    for (const [from, to] of bothWays(one.id, other.id)) network.block(from, to);
    await this.#watch(BROKEN_LINK_MS);
    for (const [from, to] of bothWays(one.id, other.id)) network.unblock(from, to);
    await this.#watch(REST_MS);
  }

  async #watch(forMs: number): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + forMs;
    while (clock.monotonicMs() < endMs && violations.first === undefined) {
      await clock.advance(SLICE_MS);
      const fenced = firstFenced(this.#world);
      if (fenced !== undefined) {
        violations.report('healthy-broker-fenced', `broker ${fenced.id} was fenced although it was healthy`);
      }
    }
  }

  async #replacesTheUnreachable(): Promise<void> {
    const { clock, network, violations } = this.#world;
    const voters = this.#world.voters();
    // Earlier faults may have left two voters. Without one of them there is no majority and no controller.
    const isSpare = (id: number): boolean =>
      voters.length > 2 || !voters.some(({ nodeId }) => (nodeId as number) === id);
    const led = partitionStatesOf(this.#world, RECORD_TOPIC).filter(
      ({ leader, isr }) => leader > 0 && isr.length > 1 && isSpare(leader),
    );
    const victim = this.#world.host(led[this.#prng.below(led.length || 1)]?.leader as NodeId);
    if (victim === undefined) return;
    const trouble = this.#trouble;
    clock.trace.note('unreachable', victim.id, trouble);
    const strikeMs = clock.monotonicMs();
    this.#strike(victim, trouble);
    const isReplaced = (): boolean => {
      const image = this.#newestWithout(victim);
      return image?.isFenced(victim.id) === true && !image.partitionsOf(RECORD_TOPIC).some(isLedBy(victim));
    };
    while (!isReplaced() && violations.first === undefined) {
      await clock.advance(SLICE_MS);
      if (clock.monotonicMs() - strikeMs < this.#limitMs) continue;
      const what = `broker ${victim.id} is ${trouble} but is still a leader after ${this.#limitMs} ms`;
      violations.report('unreachable-leader', what);
    }
    const endMs = clock.monotonicMs() + REST_MS;
    while (clock.monotonicMs() < endMs && violations.first === undefined) {
      await clock.advance(SLICE_MS);
      if (isReplaced()) continue;
      violations.report('unreachable-leader', `broker ${victim.id} is ${trouble} but was unfenced`);
    }
    victim.resume();
    network.heal();
  }

  #strike(victim: SimHost, trouble: ReachabilityFault): void {
    if (trouble === 'frozen') {
      victim.pause();
      return;
    }
    for (const { id } of this.#world.hosts) {
      if (id === victim.id) continue;
      if (trouble !== 'cannot-send') this.#world.network.block(id, victim.id);
      if (trouble !== 'cannot-receive') this.#world.network.block(victim.id, id);
    }
  }

  #newestWithout(victim: SimHost): SimulatedNode | undefined {
    return this.#world.hosts
      .flatMap((host) => (host === victim || host.node === undefined ? [] : [host.node]))
      .sort((a, b) => b.image.offset - a.image.offset)[0];
  }
}

/**
 * A broker that failed or was stopped shortly before everything healed may still be starting or shutting
 * down. One whose link was cut may still be impaired.
 */
export async function waitUntilAllBrokersServe(world: SimWorld): Promise<void> {
  const { clock, violations } = world;
  const startMs = clock.monotonicMs();
  for (;;) {
    // The session of a broker that is starting may still be that of its previous process.
    const absent =
      world.hosts.find(({ node, isStopping }) => isStopping || node?.replicas === undefined) ??
      firstFenced(world);
    const image = world.furthest()?.serving?.node.metadata.image;
    const missing = absent ?? world.hosts.find(({ id }) => image === undefined || hasCutLink(image, id));
    if (missing === undefined) return;
    const limitMs = RETURN_MS + (absent === undefined ? CUT_LINK_HOLD_MS : 0);
    if (clock.monotonicMs() - startMs >= limitMs) {
      violations.report(
        'liveness',
        `broker ${missing.id} does not serve clients ${limitMs} ms after all faults ended`,
      );
      return;
    }
    await clock.advance(SLICE_MS);
  }
}

function firstFenced(world: SimWorld): SimHost | undefined {
  const image = world.furthest();
  return world.hosts.find(({ id }) => image?.isFenced(id) === true);
}

const bothWays = (a: NodeId, b: NodeId): readonly (readonly [NodeId, NodeId])[] => [
  [a, b],
  [b, a],
];

const isLedBy =
  ({ id }: SimHost) =>
  ({ leader }: { readonly leader: number }): boolean =>
    leader === id;
