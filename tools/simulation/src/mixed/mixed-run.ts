// One run of the profile `mixed`: an operator adds brokers, changes their files and makes mistakes, first
// during a schedule of faults, and then in a healthy cluster. The seed and the scenario determine the whole
// run.

import { METADATA_VERSION_LEVEL, OFFSETS_TOPIC } from '@tidemark/core';
import { RecordHistory } from '../cluster/checkers/record-history.ts';
import { RECORD_TOPIC, ReplicaChecks } from '../cluster/checkers/replica-checks.ts';
import { Nemesis } from '../cluster/faults/nemesis.ts';
import { RecordLoad, type RecordLoadOptions } from '../cluster/loads/record-load.ts';
import type { RunResult } from '../cluster/run-seed.ts';
import { describeError, withoutStackFrames } from '../ports/stack-traces.ts';
import { isAboutDurability } from './broker-files.ts';
import { Episodes } from './episodes.ts';
import { MixedCluster, RunFailed, VOTERS } from './mixed-cluster.ts';
import { drawMixedScenario, type MixedScenario } from './mixed-options.ts';
import { type NewTopic, Operator, REPAIR_DELAY_MS } from './operator.ts';
import { DEFAULTS_PARTITIONS, DEFAULTS_TOPIC, RetentionLoad } from './retention-load.ts';

const RECORDS: RecordLoadOptions = {
  partitions: 2,
  producersPerPartition: 1,
  weakPartitions: 0,
  pauseMs: 150,
  turn: { workMs: 1_000, restMs: 0 },
  link: { trouble: 0, timeoutMs: 400 },
};
const MOVE_PAUSE_MS = 2_000;
/** Any two clocks stay within the tolerance of the controller. */
const MAX_SKEW_MS = 300;

export async function runMixed(seed: number, scenario = drawMixedScenario(seed)): Promise<RunResult> {
  const cluster = new MixedCluster(seed, scenario);
  const { clock, violations, work } = cluster.world;
  const unhandled = (cause: unknown): void => {
    if (!(cause instanceof RunFailed))
      violations.report('node-failed', `unhandled rejection: ${describeError(cause)}`);
  };
  process.on('unhandledRejection', unhandled);
  await withoutStackFrames(() => run(cluster, scenario)).catch(unhandled);
  process.off('unhandledRejection', unhandled);
  const { events, trace } = clock;
  return {
    seed,
    events,
    digest: trace.digest,
    virtualMs: clock.monotonicMs(),
    work,
    violation: violations.first,
  };
}

async function run(cluster: MixedCluster, scenario: MixedScenario): Promise<void> {
  const { world, prng } = cluster;
  const agreed = { file: new Set(scenario.traits), level: scenario.level };
  const operator = new Operator(cluster);
  const retention = new RetentionLoad(cluster, prng.fork('retention'));
  const episodes = new Episodes(cluster, operator, retention, agreed);
  const history = new RecordHistory(world.violations.report);
  const records = new RecordLoad(world, history, RECORDS, prng.fork('records'));
  const replicas = new ReplicaChecks(world, history);
  cluster.onStep(() => replicas.observe());

  skewClocks(cluster);
  prng.pick(world.hosts).setClock(1, scenario.wrongClockMs);
  for (const host of world.hosts) {
    cluster.install(host, agreed);
    host.start();
  }
  for (const host of world.hosts) await operator.start(host);
  for (const topic of topicsOf(scenario)) await operator.createTopic(topic);
  records.start();
  retention.start();

  const nemesis = new Nemesis(world);
  nemesis.begin(scenario.schedule);
  for (let atMs = 0; atMs < scenario.schedule.durationMs - MOVE_PAUSE_MS; atMs += MOVE_PAUSE_MS)
    world.clock.after(atMs, () => operator.move(episodes.fitHosts));
  cluster.healingAtMs = cluster.nowMs + scenario.schedule.durationMs;
  world.clock.after(scenario.schedule.durationMs, () => {
    nemesis.heal();
    skewClocks(cluster);
  });
  for (const episode of scenario.episodes.duringFaults) await episodes.run(episode);
  await cluster.wait(cluster.healingAtMs - cluster.nowMs);

  await cluster.until('liveness', () => (nemesis.areDisksReplaced ? undefined : 'the nodes with a new disk'));
  await restoreVoters(cluster);
  await operator.setRepairDelay();
  // The last faults and crash loops end meanwhile.
  await cluster.wait(REPAIR_DELAY_MS);
  await episodes.expectRecovery();
  episodes.isCalm = true;
  for (const episode of scenario.episodes.afterFaults) await episodes.run(episode);
  await episodes.finish();

  records.stop();
  await cluster.until('liveness', () => records.missing);
  await world.clock.settle(records.check());
}

/**
 * The usual checks of records expect that none is removed, and that all are durable. If the defaults must
 * ensure the latter, the topics leave it to them.
 */
function topicsOf({ level, episodes }: MixedScenario): readonly NewTopic[] {
  const isWeakened = [...episodes.duringFaults, ...episodes.afterFaults].some(
    (episode) => episode.type === 'rolling-change' && isAboutDurability(episode.trait),
  );
  const own = {
    'flush.policy': 'ack',
    'min.insync.replicas': '2',
    'unclean.leader.election.enable': 'false',
  };
  const durable = isWeakened || level < METADATA_VERSION_LEVEL ? own : {};
  const forever = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
  return [
    { name: RECORD_TOPIC, partitionCount: RECORDS.partitions, configs: { ...durable, ...forever } },
    { name: OFFSETS_TOPIC, partitionCount: 2, configs: { ...durable, 'cleanup.policy': 'compact' } },
    { name: DEFAULTS_TOPIC, partitionCount: DEFAULTS_PARTITIONS, configs: durable },
  ];
}

function skewClocks({ world, spareHosts, prng }: MixedCluster): void {
  for (const host of [...world.hosts, ...spareHosts])
    host.resetClock(prng.below(2 * MAX_SKEW_MS) - MAX_SKEW_MS);
}

/** The operator of the schedule may have removed a voter that had lost its disk. */
function restoreVoters(cluster: MixedCluster): Promise<void> {
  const { world } = cluster;
  const removed = () =>
    world.hosts.slice(0, VOTERS).find(({ id }) => !world.voters().some(({ nodeId }) => nodeId === id));
  const add = (): void => {
    const { key, endpoint } = removed()!;
    void world.leader()?.node?.changeVoters({ type: 'add', voter: { ...key, endpoint } }, 1_000);
  };
  return cluster.repeatUntil('liveness', add, () => removed() && 'the votes of all founders');
}
