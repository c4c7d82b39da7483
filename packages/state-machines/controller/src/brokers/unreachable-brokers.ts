// Decides which brokers to fence before their session expires, because other nodes get no responses from
// them. This is soft state like the sessions. A wrong decision moves leaders, but loses no data.
//
// A broker is unreachable if most of its witnesses, and at least two, have had no response from it for
// `broker.unreachable.timeout.ms`. The controller's own node is one of the witnesses. A witness only counts
// while it responds to the controller. A node that is cut off itself therefore cannot accuse others, and in a
// cluster of two brokers only the session decides. Each host has one vote.

import { hostOf, type BrokerEpoch, type BrokerId, type NodeId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';
import { isWitness } from './broker-witnesses.ts';
import type { LinkSurvey } from './cut-links.ts';

/** A broker that has not responded to a witness for the whole timeout. */
export interface UnresponsiveBroker {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
}

/** Measurements of the controller's own node. */
export interface LocalProbeResults {
  /** How long the broker has not responded, in ms. Undefined if it is not probed. */
  silentMs(id: BrokerId): number | undefined;
}

interface Report {
  readonly atMs: number;
  readonly epochs: ReadonlyMap<BrokerId, BrokerEpoch>;
}

/** A broker that was fenced as unreachable, and how long it must wait before it may serve again. */
interface Hold {
  readonly epoch: BrokerEpoch;
  readonly untilMs: number;
  readonly holdMs: number;
}

/**
 * Fraction of the timeout within which a witness must have responded to the controller. Reports are valid for
 * the same time.
 */
const FRESH_PART = 0.5;
/**
 * The hold time is reset if the broker has served for this multiple of its last hold without becoming
 * unreachable.
 */
const FORGIVEN_AFTER_HOLDS = 10;
const MIN_ACCUSERS = 2;

export class UnreachableBrokers {
  readonly #timeoutMs: number;
  readonly #maxHoldMs: number;
  readonly #reports = new Map<BrokerId, Report>();
  readonly #holds = new Map<BrokerId, Hold>();

  /** `broker.unreachable.timeout.ms`, and `broker.session.timeout.ms` as the maximum hold time. */
  constructor(timeoutMs: number, maxHoldMs: number) {
    this.#timeoutMs = timeoutMs;
    this.#maxHoldMs = Math.max(timeoutMs, maxHoldMs);
  }

  /**
   * Replaces the witness's previous report. An empty list withdraws it. Reports are also stored while this
   * controller is inactive.
   */
  reported(witness: BrokerId, silent: readonly UnresponsiveBroker[], nowMs: number): void {
    if (silent.length === 0) this.#reports.delete(witness);
    else {
      const epochs = new Map(silent.map(({ brokerId, brokerEpoch }) => [brokerId, brokerEpoch]));
      this.#reports.set(witness, { atMs: nowMs, epochs });
    }
  }

  /** Returns the brokers to fence now. `self` is the broker in the controller's process, if any. */
  brokersToFence(
    image: MetadataImage,
    self: BrokerId | undefined,
    own: LocalProbeResults,
    nowMs: number,
  ): readonly BrokerId[] {
    this.#expireReports(nowMs);
    const active = image.brokers().filter(({ fenced }) => !fenced);
    const isAccused = (id: BrokerId): boolean =>
      this.#isSilent(own.silentMs(id)) || [...this.#reports.values()].some(({ epochs }) => epochs.has(id));
    const accused = active.filter(({ id }) => id !== self && isAccused(id));
    if (accused.length === 0) return [];
    const ownHost = self === undefined ? undefined : hostOf(image.broker(self) ?? { id: self });
    const unreachable = accused.filter((broker) => {
      const { id, epoch } = broker;
      const witnesses = active.filter(
        (each) => hostOf(each) !== ownHost && isWitness(each, broker, active) && this.#isHeard(own, each.id),
      );
      const votes = witnesses.map((witness) => this.#reports.get(witness.id)?.epochs.get(id) === epoch);
      const ownMs = own.silentMs(id);
      if (ownMs !== undefined) votes.push(this.#isSilent(ownMs));
      const accusers = votes.filter((isAgainst) => isAgainst).length;
      return accusers >= MIN_ACCUSERS && accusers * 2 > votes.length;
    });
    for (const { id, epoch } of unreachable) this.#hold(id, epoch, nowMs);
    return unreachable.map(({ id }) => id);
  }

  /** Returns who cannot reach whom, among the unfenced brokers and the voters. */
  survey(
    image: MetadataImage,
    { self, voters }: { readonly self: NodeId; readonly voters: readonly NodeId[] },
    own: LocalProbeResults,
    nowMs: number,
  ): LinkSurvey {
    this.#expireReports(nowMs);
    const active = image.brokers().flatMap(({ id, fenced }) => (fenced ? [] : [id]));
    const unreached = new Map<number, readonly BrokerId[]>([
      [self, active.filter((id) => this.#isSilent(own.silentMs(id)))],
    ]);
    for (const node of [...active, ...voters] as readonly BrokerId[]) {
      if (unreached.has(node) || !this.#isHeard(own, node)) continue;
      const reported = [...(this.#reports.get(node)?.epochs.keys() ?? [])];
      unreached.set(
        node,
        reported.filter((id) => active.includes(id)),
      );
    }
    return { self, voters, unreached, timeoutMs: this.#timeoutMs };
  }

  /**
   * Whether the broker may serve again. The hold time doubles each time the broker becomes unreachable, so
   * that leaders do not flap.
   */
  mayServe(id: BrokerId, epoch: BrokerEpoch | undefined, nowMs: number): boolean {
    const hold = this.#holds.get(id);
    return hold?.epoch !== epoch || hold === undefined || nowMs >= hold.untilMs;
  }

  #expireReports(nowMs: number): void {
    for (const [witness, { atMs }] of this.#reports) {
      if (nowMs - atMs > this.#timeoutMs * FRESH_PART) this.#reports.delete(witness);
    }
  }

  #isHeard(own: LocalProbeResults, id: BrokerId): boolean {
    return (own.silentMs(id) ?? Infinity) < this.#timeoutMs * FRESH_PART;
  }

  #isSilent(silentMs: number | undefined): boolean {
    return silentMs !== undefined && silentMs >= this.#timeoutMs;
  }

  #hold(id: BrokerId, epoch: BrokerEpoch, nowMs: number): void {
    const before = this.#holds.get(id);
    if (before !== undefined && nowMs < before.untilMs && before.epoch === epoch) return;
    const isRepeated =
      before?.epoch === epoch && nowMs - before.untilMs < before.holdMs * FORGIVEN_AFTER_HOLDS;
    const holdMs = isRepeated ? Math.min(before.holdMs * 2, this.#maxHoldMs) : this.#timeoutMs;
    this.#holds.set(id, { epoch, untilMs: nowMs + holdMs, holdMs });
  }
}
