// Derives the cluster time from the clocks of the hosts, and finds the clocks that are wrong. A time is given
// as its origin: the wall time in ms at which the observer's monotonic clock was 0. So times that were read
// at different moments can be compared.

import { hostLookup, type BrokerId, type HostKey } from '@tidemark/core';
import type { MetadataImage } from '../image/metadata-image.ts';

/** Clocks agree if they differ by no more than this, in ms. */
export const MAX_CLOCK_OFFSET_MS = 2_000;

/**
 * What the cluster time rests on. Only the first two allow deletions by age.
 * - `majority`: the clocks of most hosts agreed, and no clock has contradicted them since they last did.
 * - `alone`: the cluster has one host.
 * - `earlier`: no majority agrees now, and the time continues one that was confirmed earlier.
 * - `guess`: no running node has known a confirmed time.
 */
export const TIME_BASES = ['majority', 'alone', 'earlier', 'guess'] as const;
export type TimeBasis = (typeof TIME_BASES)[number];

export const isConfirmedBasis = (basis: TimeBasis | undefined): boolean =>
  basis === 'majority' || basis === 'alone';

export interface ClusterTime {
  readonly basis: TimeBasis;
  readonly originMs: number;
}

/** What one node has reported. */
export interface ClockReading {
  readonly hostOriginMs: number;
  /** Undefined until the node has learned the cluster time. */
  readonly time: ClusterTime | undefined;
}

/** The result of the active controller's latest comparison. */
export interface ClockReport {
  readonly basis: TimeBasis;
  /** For each node that has responded, how far its host is ahead of the cluster time, in ms. */
  readonly offsetsMs: ReadonlyMap<number, number>;
  /** Defined while `byMs` of skipped time count towards no deletion; see `followJumps`. */
  readonly jump?: { readonly byMs: number; readonly leftMs: number } | undefined;
}

export const clocksAgree = (oneMs: number, otherMs: number): boolean =>
  Math.abs(oneMs - otherMs) <= MAX_CLOCK_OFFSET_MS;

/**
 * Returns one reading per host, because its nodes share a clock, and the number of hosts that have a vote. A
 * silent broker has none once it is fenced and without replicas, because it may never return.
 */
export function clockVotes(
  image: MetadataImage,
  voters: readonly number[],
  byNode: ReadonlyMap<number, ClockReading>,
): { readonly readings: readonly ClockReading[]; readonly hostCount: number } {
  const hostOf = hostLookup(image.brokers());
  const byHost = new Map<HostKey, ClockReading>();
  for (const [id, reading] of byNode) {
    if (!knowsTime(byHost.get(hostOf(id)))) byHost.set(hostOf(id), reading);
  }
  const inUse = image.brokers().filter(({ id, fenced }) => !fenced || image.replicaCounts(id).replicas > 0);
  const nodes = [...byNode.keys(), ...voters, ...inUse.map(({ id }) => id)];
  return { readings: [...byHost.values()], hostCount: new Set(nodes.map(hostOf)).size };
}

/** Whether the time of a node continues one that was confirmed. */
export const knowsTime = (reading: Pick<ClockReading, 'time'> | undefined): boolean =>
  (reading?.time?.basis ?? 'guess') !== 'guess';

/**
 * `readings` begins with that of the observer, and `hostCount` includes the hosts that have not responded.
 * `passedOriginMs` is the latest time that is known to have passed before the observer started.
 */
export function chooseClusterTime(
  readings: readonly ClockReading[],
  hostCount: number,
  passedOriginMs: number,
): ClusterTime {
  const hosts = readings.map(({ hostOriginMs }) => hostOriginMs).sort((one, other) => one - other);
  const medianMs = hosts[(hosts.length - 1) >> 1]!;
  if (hostCount === 1) return { basis: 'alone', originMs: medianMs };
  const isMajority = ({ length }: readonly number[]): boolean => 2 * length > hostCount;
  if (isMajority(hosts.filter((each) => clocksAgree(each, medianMs))))
    return { basis: 'majority', originMs: medianMs };

  const nearestTo = (originMs: number): number =>
    hosts.reduce((best, each) => (Math.abs(each - originMs) < Math.abs(best - originMs) ? each : best));
  const known = readings.find(knowsTime)?.time;
  // A right clock is nearer to any past time than a clock that is ahead.
  if (known === undefined) return { basis: 'guess', originMs: nearestTo(passedOriginMs) };
  // If most clocks are right, any majority has a right one. It also counts the time in which the hosts were
  // suspended, which their monotonic clocks may not.
  if (isMajority(hosts)) return { basis: 'earlier', originMs: nearestTo(known.originMs) };
  const isContradicted = hosts.some((each) => !clocksAgree(each, known.originMs));
  return isContradicted ? { basis: 'earlier', originMs: known.originMs } : known;
}

/** Returns a phrase such as "60 s ahead of". */
export const describeClockOffset = (offsetMs: number): string =>
  `${Math.round(Math.abs(offsetMs) / 1_000)} s ${offsetMs > 0 ? 'ahead of' : 'behind'}`;

/**
 * The rule for the impairment `clock`. Only a majority changes a verdict. A clock must return to half of the
 * tolerance, so that a clock near the limit does not move leaders back and forth.
 */
export function wrongClocks(
  report: ClockReport | undefined,
  stored: ReadonlyMap<BrokerId, string>,
): ReadonlyMap<BrokerId, string> {
  if (report === undefined || !isConfirmedBasis(report.basis)) return stored;
  const wrong = new Map(stored);
  for (const [id, offsetMs] of report.offsetsMs) {
    if (Math.abs(offsetMs) <= MAX_CLOCK_OFFSET_MS / 2) wrong.delete(id as BrokerId);
    else if (Math.abs(offsetMs) > MAX_CLOCK_OFFSET_MS)
      wrong.set(id as BrokerId, `its clock is ${describeClockOffset(offsetMs)} those of most nodes`);
  }
  return wrong;
}
