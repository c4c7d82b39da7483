// Three nodes lose power together, again and again, under a keyed load. After each recovery, every
// acknowledged record must be at the offset of its receipt, unchanged and only once.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Admin } from '@tidemark/client/admin';
import {
  createSlowDisk,
  defineScenario,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { cleanEnvironment, cliOf, FAST_FAILOVER } from '@tidemark/launcher';
import { MUTANT_VARIABLE, SimPrng, type Mutant } from '@tidemark/simulation';
import { eventually } from '../../../test/eventually.ts';
import { figures } from '../../../test/integration/cluster.ts';
import { fullIsr } from '../in-sync.ts';
import { PowerLoad } from './load.ts';
import { NODE_IDS, PowerCluster } from './power-cluster.ts';

const OPTIONS = {
  cuts: option.positive('number of power failures').default(50),
  seed: option.positive('chooses the kinds and the times of the cuts').default(1),
  partitions: option.positive('partitions of the largest topic').default(30),
  floodMebibytes: option.nonNegative('the average size of a flood; 0 means no floods').default(96),
  slowDisk: option.flag('add 2 ms to each sync, as on a cloud volume'),
  set: option.text('name=value', 'a setting of the nodes').repeatable(),
  plantNoSync: option.flag("test the test: remove the journal's sync, so that the run must fail"),
  checkout: option.text('path', 'run the nodes of another built checkout, which needs no journal'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Three nodes on loop devices lose power together, and no acknowledged record may be lost',
  options: OPTIONS,
  run,
});

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const SETTINGS = {
  // Otherwise, waiting for an election and for the old sessions would take most of the time.
  ...FAST_FAILOVER,
  // With the defaults, a node would rarely reach a checkpoint or a cleaning before the next cut.
  'log.flush.offset.checkpoint.interval.ms': '3000',
  'log.cleaner.backoff.ms': '200',
};
const MAX_LOAD_MS = 1_500;
const RECOVERY_MS = 60_000;
const REPLAYED = 'from the journal';
/** The other replicas would hide this, but no power failure may cause it. */
const LOST_JOURNAL = /journal .* may be lost/;
const NO_SYNC: Mutant = {
  name: 'a frame of the journal is not synced',
  file: 'log/dist/journal/journal-file.js',
  find: "disk.open(entries, 'write-through')",
  replace: "disk.open(entries, 'write')",
  expected: [],
};

async function run(options: Options, context: RunContext): Promise<Verdict> {
  const cluster = await PowerCluster.create(nodeOptions(options, context), context);
  const prng = new SimPrng(options.seed);
  const admin = new Admin({ brokers: cluster.brokers });
  context.defer(() => admin.close());
  await cluster.start();
  const load = new PowerLoad(cluster.brokers, admin, options.partitions, new SimPrng(prng.uint32()));
  context.defer(() => load.close());
  await load.createTopics();

  const servingMs: number[] = [];
  let replays = 0;
  for (let round = 0; cluster.cuts < options.cuts; round++) {
    load.start();
    // The other rounds can cut the power while the journals are being created.
    if (options.checkout === undefined && round % 5 !== 4)
      await eventually('all nodes have a journal', () => cluster.hasJournals(), RECOVERY_MS);
    const events = [await awaitCut(load, round, options, prng)];
    await cluster.cutPower();
    // The load goes on, so the next cut can also follow the first acknowledgements after a recovery.
    while (servingMs.length > 0 && cluster.cuts < options.cuts && prng.below(4) === 0) {
      const afterMs = prng.below(Math.ceil(1.3 * servingMs.at(-1)!));
      // `cutPower` reports a node that ends by itself.
      cluster.start().catch(() => undefined);
      await pause(afterMs);
      await cluster.cutPower();
      events.push(`${afterMs} ms after the start`);
    }
    load.stop();

    const begunMs = performance.now();
    await cluster.start();
    await eventually('all partitions serve', () => isServing(admin, load.topicNames), RECOVERY_MS);
    servingMs.push(Math.round(performance.now() - begunMs));
    const problems = await load.check();
    const logged = cluster.takeLogs();
    const replayed = logged.filter(({ msg }) => msg.includes(REPLAYED)).length;
    replays += replayed;
    progress(
      `cut ${cluster.cuts}: ${events.join(', and ')}; ${replayed} replays, serving after ${servingMs.at(-1)} ms`,
    );
    for (const { level, msg } of logged)
      if (level === 'error' || LOST_JOURNAL.test(msg)) problems.push(`a node has logged: ${msg}`);
    if (problems.length > 0) {
      for (const problem of problems) print(problem);
      return { passed: false, detail: `after cut ${cluster.cuts}: ${problems[0]}` };
    }
    await fullIsr(admin, load.topicNames, NODE_IDS.length, RECOVERY_MS);
    cluster.discardImages();
  }

  print(figures('from the start until all partitions serve', servingMs));
  if (replays === 0 && options.checkout === undefined)
    return { passed: false, detail: 'no node has replayed its journal' };
  return {
    passed: true,
    detail: `${cluster.cuts} power failures, ${replays} replays of a journal, ${load.acknowledged} records acknowledged, none missing, changed or repeated`,
  };
}

/** Varies the load, and resolves at the moment for the cut with a description of that moment. */
async function awaitCut(load: PowerLoad, round: number, options: Options, prng: SimPrng): Promise<string> {
  if (round % 6 === 2 && options.floodMebibytes > 0) {
    const mebibytes = Math.ceil(options.floodMebibytes / 2) + prng.below(options.floodMebibytes);
    await load.flood(mebibytes * 2 ** 20);
    return `in a flood, after ${mebibytes} MiB`;
  }
  const loadMs = prng.below(MAX_LOAD_MS);
  if (round % 3 !== 0) {
    await pause(loadMs);
    return `after ${loadMs} ms of load`;
  }
  // This also deletes the records of the last flood.
  await pause(prng.below(MAX_LOAD_MS / 4));
  load.recreateTopic();
  await pause(loadMs);
  return `${loadMs} ms after a topic began to be recreated`;
}

/** Whether each partition has a leader that has opened its log and committed all of it. */
async function isServing(admin: Admin, topics: readonly string[]): Promise<boolean> {
  const described = await admin.topics.describeMany(topics);
  const partitionCount = described.reduce((sum, { partitions }) => sum + partitions.length, 0);
  const { replicas } = await admin.topics.describeReplicas(topics);
  const leaders = replicas.filter((each) => each.isLeader && each.highWatermark === each.logEndOffset);
  return leaders.length === partitionCount;
}

function nodeOptions(options: Options, { folder }: RunContext) {
  const { checkout = REPOSITORY, set, slowDisk, plantNoSync } = options;
  const changes = Object.fromEntries(set.map((text) => text.split(/=(.*)/, 2) as [string, string]));
  const plant = [
    `--import=${REPOSITORY}tools/simulation/dist/mutants/plant.js`,
    // The hooks have their own copy of the variable, which the server would reject as an unknown setting.
    `--import=data:text/javascript,delete process.env.${MUTANT_VARIABLE}`,
  ];
  return {
    command: [...(plantNoSync ? plant : []), cliOf(checkout)],
    settings: { ...SETTINGS, ...changes },
    environment: {
      ...cleanEnvironment(),
      ...(slowDisk && createSlowDisk(folder).environment),
      ...(plantNoSync && { [MUTANT_VARIABLE]: JSON.stringify(NO_SYNC) }),
    },
  };
}
