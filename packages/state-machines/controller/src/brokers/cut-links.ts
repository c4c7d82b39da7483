// Decides what to do if two running nodes cannot reach each other. Neither is fenced. Instead, the roles that
// all nodes must reach move to a third node: both brokers are impaired, and an active controller hands over.
//
// Impairing only one end would not be enough. It could neither follow the leaders at the other end, nor
// forward the calls of its clients to them. With a third broker as the leader, no ISR has to shrink.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerId, NodeId } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';

/** What the active controller knows about the links at one moment. */
export interface LinkSurvey {
  readonly self: NodeId;
  readonly voters: readonly NodeId[];
  /** `self` and each node that responds to it, with the unfenced brokers that do not respond to that node. */
  readonly unreached: ReadonlyMap<number, readonly BrokerId[]>;
  /** `broker.unreachable.timeout.ms` */
  readonly timeoutMs: number;
}

export type Link = readonly [BrokerId, BrokerId];

/** A link is cut once it has been reported for this many timeouts in total. */
const CONFIRM_TIMEOUTS = 1.5;
/** The outages of a link add up, and it stays cut, until it has worked for this many timeouts. */
const HOLD_TIMEOUTS = 25;

interface Outage {
  readonly link: Link;
  readonly totalMs: number;
  readonly lastMs: number;
}

/** Soft state of the active controller. All times are monotonic. */
export class CutLinks {
  readonly #outages = new Map<string, Outage>();
  #confirmed: readonly Link[] = [];
  #sinceMs = -Infinity;
  #surveyedMs = -Infinity;
  #handedOverMs = -Infinity;

  /** The cut links between other nodes than the controller's own, as of the latest survey. */
  get confirmed(): readonly Link[] {
    return this.#confirmed;
  }

  /** When this controller became active. It knows nothing about earlier outages. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  reset(nowMs: number): void {
    this.#outages.clear();
    this.#confirmed = [];
    this.#sinceMs = nowMs;
  }

  /**
   * Call this several times per timeout. Returns the voter that should become the active controller, if this
   * one is cut off from a broker.
   */
  observe(survey: LinkSurvey, nowMs: number): NodeId | undefined {
    const { self, voters, unreached, timeoutMs } = survey;
    const holdMs = HOLD_TIMEOUTS * timeoutMs;
    const isOwn = ([from]: Link): boolean => from === (self as number);
    const successor = voters.find((id) => id !== self && unreached.get(id)?.length === 0);
    // A broker that is dead or paused accuses no other, so a link counts only if both ends report it. The
    // report of a broker cannot cross its link to the controller, so the successor vouches for that broker.
    const isDown = ([from, to]: Link): boolean =>
      isOwn([from, to]) ? successor !== undefined : from < to && unreached.get(to)?.includes(from) === true;
    const reported = [...unreached].flatMap(([from, ids]) => ids.map((to): Link => [from as BrokerId, to]));
    for (const [key, { lastMs }] of this.#outages) if (nowMs - lastMs >= holdMs) this.#outages.delete(key);
    for (const link of reported.filter(isDown)) this.#count(link, nowMs);
    this.#surveyedMs = nowMs;

    const cut = [...this.#outages.values()].filter(({ totalMs }) => totalMs >= CONFIRM_TIMEOUTS * timeoutMs);
    this.#confirmed = cut.map(({ link }) => link).filter((link) => !isOwn(link));
    // Each new controller renews all sessions. If the role kept circling, no session would ever expire.
    if (nowMs - this.#handedOverMs < holdMs) return undefined;
    if (!cut.some(({ link, lastMs }) => isOwn(link) && lastMs === nowMs)) return undefined;
    this.#handedOverMs = nowMs;
    return successor;
  }

  #count(link: Link, nowMs: number): void {
    const before = this.#outages.get(link.join());
    const addedMs = before?.lastMs === this.#surveyedMs ? nowMs - before.lastMs : 0;
    this.#outages.set(link.join(), { link, totalMs: (before?.totalMs ?? 0) + addedMs, lastMs: nowMs });
  }
}

export type LinksView = Pick<CutLinks, 'confirmed' | 'sinceMs'>;

interface LinkEvidence {
  readonly sessions: { readonly links: LinksView };
  readonly nowMs: number;
  readonly config: BrokerConfig;
}

/**
 * Both ends of a cut link are impaired. If one end has more cut links than the other, only that end is, so
 * that one broker with a bad network does not take all its peers with it.
 */
export function brokersWithCutLinks(
  { sessions: { links }, nowMs, config }: LinkEvidence,
  stored: ReadonlyMap<BrokerId, string>,
): ReadonlyMap<BrokerId, string> {
  const holdMs = HOLD_TIMEOUTS * config.get('broker.unreachable.timeout.ms');
  const causes = new Map(nowMs - links.sinceMs < holdMs ? stored : []);
  const peers = new Map<BrokerId, readonly BrokerId[]>();
  for (const [one, other] of links.confirmed) {
    peers.set(one, [...(peers.get(one) ?? []), other]);
    peers.set(other, [...(peers.get(other) ?? []), one]);
  }
  for (const [id, others] of peers) {
    if (others.every((other) => peers.get(other)!.length > others.length)) causes.delete(id);
    else causes.set(id, `it cannot reach ${others.map((other) => `broker ${other}`).join(' or ')}`);
  }
  return causes;
}

/** Whether the controller has found the node to be a broker at an end of a cut link. */
export const hasCutLink = (image: MetadataImage, id: number): boolean =>
  image.hasImpairment(id as BrokerId, 'link');
