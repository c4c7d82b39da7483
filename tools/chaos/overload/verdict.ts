// The targets of the overload test. Each function returns the targets that were missed, as sentences.
import { count, offeredRate, successRate, type Audit, type Counts, type Tally } from '@tidemark/bench';

export const LIGHT_DEADLINE_MS = 1_000;
const MAX_RETURN_SECONDS = 25;
const MIN_LIGHT_SHARE = 0.99;
const MIN_OFFERED_SHARE = 0.9;
const MAX_MEMORY_BYTES = 2 ** 30;

/**
 * What must stay the same without a fault. A fenced node loses its leaderships, which raises their epochs.
 */
export interface Leadership {
  /** The term of the controller quorum. */
  readonly term: number;
  readonly partitions: Readonly<Record<string, { readonly leaderId: number; readonly leaderEpoch: number }>>;
}

export interface OverloadOutcome {
  /** Successes per second; see `findSustainedRate`. */
  readonly capacity: number;
  readonly factor: number;
  readonly hasTargets: boolean;
  readonly tally: Tally;
  readonly lightClients: Readonly<Record<string, Tally>>;
  readonly endedStreams: Counts;
  readonly peakRssBytes: readonly number[];
  readonly before: Leadership;
  readonly after: Leadership;
}

export interface RestartOutcome {
  readonly restartedId: number;
  /** From the end of the shutdown until all streams stayed open. It is undefined if they never did. */
  readonly returnSeconds: number | undefined;
  readonly peakRssBytes: readonly number[];
  readonly before: Leadership;
  readonly after: Leadership;
}

const total = (counts: Counts): number => Object.values(counts).reduce((sum, each) => sum + each, 0);

/** The share of the capacity that must succeed. There is no target beyond five times the capacity. */
function requiredShare(factor: number): number {
  if (factor <= 2) return 0.8 * Math.min(1, factor);
  return factor <= 5 ? 0.5 : 0;
}

export function missedUnderOverload(outcome: OverloadOutcome): readonly string[] {
  const { capacity, factor, tally, before, after } = outcome;
  const missed = [...lostLeaderships(before, after), ...excessMemory(outcome.peakRssBytes)];
  const [share, required] = [successRate(tally) / capacity, requiredShare(factor)];
  if (outcome.hasTargets && !(share >= required))
    missed.push(`${share.toFixed(2)} of the capacity succeeded, less than ${required}`);
  if (after.term !== before.term)
    missed.push(`the term of the controller went from ${before.term} to ${after.term}`);
  const ended = total(outcome.endedStreams);
  if (ended > 0) missed.push(`streams of other clients ended: ${ended}`);
  for (const [name, { offered, succeeded }] of Object.entries(outcome.lightClients)) {
    if (!(succeeded / offered >= MIN_LIGHT_SHARE))
      missed.push(`${succeeded} of ${offered} calls of the light client "${name}" succeeded in time`);
  }
  return missed;
}

export function missedInAudit({ acknowledged, missing, unexpected }: Audit): readonly string[] {
  return [
    ...(missing > 0 ? [`${missing} of ${acknowledged} writes with status 200 have no record`] : []),
    ...(unexpected > 0 ? [`records that were refused or stored twice: ${unexpected}`] : []),
  ];
}

export function missedInRestart(outcome: RestartOutcome): readonly string[] {
  const { restartedId, returnSeconds, before, after } = outcome;
  const missed = [...lostLeaderships(before, after, restartedId), ...excessMemory(outcome.peakRssBytes)];
  if (returnSeconds === undefined) missed.push('some streams have not returned');
  else if (returnSeconds > MAX_RETURN_SECONDS)
    missed.push(`the streams returned after ${returnSeconds.toFixed(1)} s, not ${MAX_RETURN_SECONDS} s`);
  return missed;
}

/** Says so if the generator was too slow, which makes the test easier than it should be. */
export function shortfall({ capacity, factor, tally }: OverloadOutcome): string | undefined {
  const offered = offeredRate(tally);
  if (offered >= MIN_OFFERED_SHARE * factor * capacity) return undefined;
  return `the generator offered only ${count(offered)} of ${count(factor * capacity)} calls per second`;
}

/** Names the nodes, other than `exceptId`, that have not led all their partitions without a break. */
export function lostLeaderships(before: Leadership, after: Leadership, exceptId?: number): readonly string[] {
  const losers = Object.entries(before.partitions)
    .filter(([name, { leaderEpoch }]) => after.partitions[name]?.leaderEpoch !== leaderEpoch)
    .map(([, { leaderId }]) => leaderId);
  return [...new Set(losers)]
    .filter((id) => id !== exceptId)
    .map((id) => `node ${id} was fenced, or lost a partition in another way`);
}

/** Outside of containers, nothing enforces the limit of the compose file. */
export const excessMemory = (peakRssBytes: readonly number[]): readonly string[] =>
  peakRssBytes.flatMap((bytes, at) => (bytes > MAX_MEMORY_BYTES ? [`node ${at + 1} used over 1 GiB`] : []));
