// Injects the faults of a soak test, one at a time. Every round has the same faults at the same times, so
// that the figures of two rounds can be compared.
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf, UsageError } from '@tidemark/harness';
import { SimPrng } from '@tidemark/simulation';
import { faults, type FaultContext } from '../faults.ts';
import { fullIsr } from '../in-sync.ts';
import { profileOf } from '../profile.ts';
import { shuffled } from '../run-chaos.ts';
import { INTERNAL_TOPICS } from './figures.ts';
import { soakFaults } from './soak-faults.ts';
import { EFFECTS, type WorkloadOptions } from './workload.ts';

/** Faults pick the leaders and replicas of these topics. */
const TOPICS = [
  EFFECTS,
  'soak-records',
  'soak-jobs',
  'soak-grpc-records',
  'soak-grpc-jobs',
  ...INTERNAL_TOPICS,
];

export interface Rounds {
  readonly seed: number;
  readonly roundMinutes: number;
  /** The names of the faults in a round. Default: all. */
  readonly faults?: readonly string[] | undefined;
}

/** Injects faults until `endMs` of `performance.now()`. Returns their number. */
export async function injectFaults(
  { soak, say, report }: WorkloadOptions,
  { seed, roundMinutes, faults: names }: Rounds,
  endMs: number,
): Promise<number> {
  const { cluster, admin } = soak;
  let prng = new SimPrng(seed);
  const draw = (bound: number): number => prng.below(bound);
  const longMs = profileOf('default').sessionMs + 2_000;
  const context: FaultContext = { ...soak, topics: TOPICS, draw, shortMs: 6_000, longMs, disk: 'not used' };
  const possible = [...faults, ...soakFaults(soak)].filter((fault) => fault.skipped?.(context) === undefined);
  const round =
    names?.map((name) => {
      const fault = possible.find((each) => each.name === name);
      if (fault !== undefined) return fault;
      throw new UsageError(`there is no fault ${name}; use ${possible.map((each) => each.name).join(', ')}`);
    }) ?? shuffled(possible, draw);
  const everyMs = (roundMinutes * 60_000) / round.length;
  let count = 0;
  for (
    let dueMs = performance.now() + everyMs / 2;
    Math.max(dueMs, performance.now()) < endMs;
    dueMs += everyMs
  ) {
    await pause(Math.max(0, dueMs - performance.now()));
    if (count % round.length === 0) prng = new SimPrng(seed);
    const fault = round[count++ % round.length]!;
    try {
      await fault.run(context, (what) => say(`${fault.name}: ${what}`));
      await fullIsr(admin, TOPICS, cluster.nodes.length, 120_000);
    } catch (error) {
      report(`no-recovery: ${fault.name}: ${messageOf(error)}`);
    }
    for (const node of cluster.nodes.filter(({ server }) => !server.isRunning)) {
      report(`crash: node ${node.id} is not running after ${fault.name}`);
      await node.start();
    }
  }
  await pause(Math.max(0, endMs - performance.now()));
  return count;
}
