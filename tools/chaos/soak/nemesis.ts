// Injects the faults of a soak test, one at a time: those of the nodes and the network, and two of the object
// store.
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '@tidemark/harness';
import { SimPrng } from '@tidemark/simulation';
import { faults, type Fault, type FaultContext } from '../faults.ts';
import { fullIsr } from '../in-sync.ts';
import { profileOf } from '../profile.ts';
import { shuffled } from '../run-chaos.ts';
import { INTERNAL_TOPICS } from './figures.ts';
import type { SoakCluster } from './soak-cluster.ts';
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

function storeFaults({ store }: SoakCluster): Fault[] {
  const outage = (name: string, begin: () => unknown, end: () => unknown): Fault => ({
    name,
    promise: 'progress',
    run: async ({ longMs }, notify) => {
      await begin();
      notify('the object store');
      await pause(2 * longMs);
      await end();
    },
  });
  return [
    outage(
      'kill-store',
      () => store.kill(),
      () => store.restart(),
    ),
    outage(
      'pause-store',
      () => store.freeze(),
      () => store.resume(),
    ),
  ];
}

/** Starts a fault every `everyMs` until `endMs` of `performance.now()`. Returns their number. */
export async function injectFaults(
  { soak, say, report }: WorkloadOptions,
  seed: number,
  everyMs: number,
  endMs: number,
): Promise<number> {
  const { cluster, admin } = soak;
  const prng = new SimPrng(seed);
  const draw = (bound: number): number => prng.below(bound);
  const longMs = profileOf('default').sessionMs + 2_000;
  const context: FaultContext = { ...soak, topics: TOPICS, draw, shortMs: 6_000, longMs, disk: 'not used' };
  const possible = [...faults, ...storeFaults(soak)].filter(
    (fault) => fault.skipped?.(context) === undefined,
  );
  let round: Fault[] = [];
  let count = 0;
  for (let dueMs = performance.now() + everyMs / 2; dueMs < endMs; count++) {
    await pause(Math.max(0, dueMs - performance.now()));
    dueMs = performance.now() + everyMs;
    if (round.length === 0) round = shuffled(possible, draw);
    const fault = round.pop()!;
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
