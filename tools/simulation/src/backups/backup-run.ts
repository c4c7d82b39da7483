// One run of the profile `backups`: under load and faults, a cluster takes backups and loses all its disks.
// Another one is restored from the bucket, also under faults, and the applications continue. The seed and the
// scenario determine the whole run.

import type { RunResult } from '../cluster/run-seed.ts';
import { addRunStats, emptyRunStats } from '../cluster/run-stats.ts';
import { describeError, withoutStackFrames } from '../ports/stack-traces.ts';
import { drawBackupScenario } from './backup-options.ts';
import { ClusterLife } from './cluster-life.ts';

export async function runBackups(seed: number, scenario = drawBackupScenario(seed)): Promise<RunResult> {
  const result = { seed, events: 0, digest: '', virtualMs: 0, work: emptyRunStats() };
  let cluster: ClusterLife | undefined;
  const unhandled = (cause: unknown): void =>
    cluster?.world.violations.report('node-failed', `unhandled rejection: ${describeError(cause)}`);
  process.on('unhandledRejection', unhandled);
  for (const [at, schedule] of scenario.clusters.entries()) {
    const life = new ClusterLife(seed + at * 1_000_000, scenario, cluster);
    cluster = life;
    await withoutStackFrames(() => life.run(schedule, at === scenario.clusters.length - 1)).catch(unhandled);
    const { clock, violations, work } = cluster.world;
    result.events += clock.events;
    result.virtualMs += clock.monotonicMs();
    result.digest = clock.trace.digest;
    addRunStats(result.work, work);
    if (violations.first !== undefined) break;
  }
  process.off('unhandledRejection', unhandled);
  return { ...result, violation: cluster?.world.violations.first };
}
