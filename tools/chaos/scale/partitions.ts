// Takes three nodes with the sizes of the compose file, and as many partitions as they accept, through a
// failover and a rolling restart. The times depend on the machine, so they do not decide the verdict.
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Admin } from '@tidemark/client/admin';
import {
  defineScenario,
  option,
  print,
  UsageError,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { HistoryChecker } from '@tidemark/simulation';
import { until } from '../../../test/eventually.ts';
import { AckWatch } from '../ack-watch.ts';
import { ChaosClients, readAll, type Workload } from '../clients.ts';
import { notInSync } from '../in-sync.ts';
import { buildImage, startContainers } from '../overload/containers.ts';
import { NODE_IDS } from '../overload/deployment.ts';
import { startProcesses } from '../overload/processes.ts';
import { PATIENCE_MS, perNode, printCounts, Trial } from '../overload/trial.ts';
import { excessMemory, lostLeaderships } from '../overload/verdict.ts';
import { RecordedHistory } from '../recorded-history.ts';

const PARTITIONS_PER_TOPIC = 10;
const TOPICS_PER_REQUEST = 20;
const RECORDS_PER_SECOND = 50;
/** Describing all partitions more often would be a load of its own. */
const POLL_INTERVAL_MS = 500;
const MIB = 2 ** 20;

const OPTIONS = {
  partitions: option.positive('stop at this number of partitions, even if the cluster accepts more'),
  containers: option.flag('build the image, and run the compose file with its limits; needs Docker'),
  node: option.text('path', 'the Node binary of the nodes'),
  profiles: option.text('folder', 'write CPU profiles of the nodes'),
};

export const scenario = defineScenario({
  summary: 'Create as many partitions as three nodes accept, then kill a node and restart all of them',
  options: OPTIONS,
  run,
});

async function run(options: OptionValues<typeof OPTIONS>, { defer, folder }: RunContext): Promise<Verdict> {
  const { containers, node, profiles } = options;
  if (containers && (node ?? profiles) !== undefined)
    throw new UsageError('--node and --profiles cannot be combined with --containers');
  if (containers) await buildImage();
  const plain = { settings: {}, keyStore: undefined };
  const deployment = await (containers
    ? startContainers(plain, defer)
    : startProcesses({ ...plain, node, profiles }));
  const trial = new Trial(deployment);
  defer(() => trial.close());
  const steps = new Steps(trial);
  await steps.fill(options.partitions ?? Infinity);

  const partitions = steps.topics.flatMap((topic) =>
    Array.from({ length: PARTITIONS_PER_TOPIC }, (_, partition) => ({ topic, partition })),
  );
  const load: Workload = {
    brokers: deployment.own.grpc,
    partitions,
    recordsPerSecond: RECORDS_PER_SECOND,
    acks: 'all',
  };
  const checker = new HistoryChecker();
  const history = new RecordedHistory(join(folder, 'history.jsonl'), checker);
  defer(() => history.close());
  const watch = new AckWatch(partitions.map(({ topic, partition }) => `${topic}-${partition}`));
  const clients = new ChaosClients(load, history, watch, 1);
  defer(() => clients.close());
  await steps.run(`write to ${partitions.length} partitions`, async () => {
    await timed('the first write to every partition', () => clients.writeToAll());
    clients.start();
    await clients.caughtUp(PATIENCE_MS);
    await timed('a write to every partition', () => clients.writeToAll());
  });

  const { leaderId } = await trial.admin.cluster.describeQuorum();
  const failover = await steps.restart(leaderId, 'kill', clients);
  for (const id of NODE_IDS) await steps.restart(id, 'stop', clients);

  await steps.run('read all records', async () => {
    await clients.settle();
    await clients.caughtUp(PATIENCE_MS);
    await clients.close();
    await readAll(load, history, PATIENCE_MS);
  });
  await trial.close();
  await deployment.dispose();

  const { passed, acknowledged, examples } = checker.report();
  const failures = [...steps.failures, ...clients.errors, ...examples];
  for (const line of failures) print(line);
  const peakMib = Math.round(steps.peakRssBytes / MIB);
  return {
    passed: passed && failures.length === 0,
    detail: `${partitions.length} partitions, failover in ${failover}, peak RSS ${peakMib} MiB, ${acknowledged} acknowledged records`,
  };
}

/** Runs the steps of the scenario, and checks the nodes during each of them. */
class Steps {
  readonly failures = new Set<string>();
  topics: readonly string[] = [];
  peakRssBytes = 0;
  readonly #trial: Trial;

  constructor(trial: Trial) {
    this.#trial = trial;
  }

  /** Every node leads partitions, so the leader epochs reveal even the shortest fencing. */
  async run<Result>(title: string, work: () => Promise<Result>, stoppedId?: number): Promise<Result> {
    print(title);
    const before = await this.#trial.leadership(this.topics);
    const [result, { cpuSeconds, peakRssBytes, longestTurnMs, logged }] = await this.#trial.observe(work);
    const after = await this.#trial.leadership(this.topics);
    print(
      `  CPU time: ${cpuSeconds.toFixed(1)} s, peak RSS: ${perNode(peakRssBytes, MIB)} MiB, longest turn: ${perNode(longestTurnMs)} ms`,
    );
    printCounts('logged', logged);
    this.peakRssBytes = Math.max(this.peakRssBytes, ...peakRssBytes);
    for (const text of [...lostLeaderships(before, after, stoppedId), ...excessMemory(peakRssBytes)])
      this.failures.add(`${title}: ${text}`);
    return result;
  }

  async fill(maxPartitions: number): Promise<void> {
    await this.#trial.untilComplete();
    await this.run('create topics', () =>
      timed('all requests', async () => {
        this.topics = await createTopics(this.#trial.admin, maxPartitions);
      }),
    );
    const { partitions } = await this.#trial.leadership(this.topics);
    if (Object.values(partitions).some(({ leaderEpoch }) => leaderEpoch > 0))
      this.failures.add('a node was fenced while the topics were created');
  }

  /** Ends a node and brings it back. Returns how long a write to every partition took after its end. */
  restart(id: number, how: 'kill' | 'stop', clients: ChaosClients): Promise<string> {
    const { deployment, admin } = this.#trial;
    const work = async (): Promise<string> => {
      await timed('the end of the process', () => deployment[how](id));
      const failover = await timed('a write to every partition', () => clients.writeToAll());
      await timed('the start', () => deployment.start(id).then(() => this.#trial.untilComplete()));
      await timed('all replicas in sync', () =>
        this.#recover(id, async () => (await notInSync(admin, this.topics, NODE_IDS.length)) === 0),
      );
      await timed('preferred leaders', () =>
        this.#recover(id, async () => (await admin.cluster.electLeaders('preferred')).length === 0),
      );
      return failover;
    };
    return this.run(`${how} node ${id}`, work, id);
  }

  /** The node that has returned leads nothing yet, so no leader epoch would reveal its fencing. */
  #recover(id: number, isDone: () => Promise<boolean>): Promise<void> {
    return until(async () => {
      await pause(POLL_INTERVAL_MS);
      if (!(await this.#trial.isComplete()))
        this.failures.add(`a node was fenced after the start of node ${id}`);
      return isDone();
    });
  }
}

/** Returns the names of the topics that the cluster has accepted. */
async function createTopics(admin: Admin, maxPartitions: number): Promise<readonly string[]> {
  const maxTopics = Math.ceil(maxPartitions / PARTITIONS_PER_TOPIC);
  const names: string[] = [];
  let nextNumber = 0;
  // The cluster refuses a request as a whole, so single topics fill the rest.
  for (const perRequest of [TOPICS_PER_REQUEST, 1]) {
    for (let isRefused = false; !isRefused && names.length + perRequest <= maxTopics;) {
      const topics = Array.from({ length: perRequest }, () => ({
        name: `topic-${nextNumber++}`,
        partitions: PARTITIONS_PER_TOPIC,
        replicationFactor: NODE_IDS.length,
      }));
      for (const { name, error } of await admin.topics.createMany(topics)) {
        if (error === undefined) names.push(name);
        else if (error.error === 'POLICY_VIOLATION') isRefused = true;
        else throw error;
      }
    }
  }
  return names;
}

/** Prints and returns the duration of `work`. */
async function timed(what: string, work: () => Promise<unknown>): Promise<string> {
  const beganMs = performance.now();
  await work();
  const duration = `${((performance.now() - beganMs) / 1_000).toFixed(1)} s`;
  print(`  ${what}: ${duration}`);
  return duration;
}
