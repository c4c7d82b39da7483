// Lets every job of a large backlog fail once, so that all of them wait for their next attempt. Prints the
// memory of the brokers, and the time from the kill of a leader until a worker gets a new job from its
// partition. No failed job may return.
import { Producer, ShareConsumer } from '@tidemark/client';
import {
  defineScenario,
  option,
  print,
  processUsage,
  type OptionValues,
  type Verdict,
} from '@tidemark/harness';
import { eventually } from '../../../test/eventually.ts';
import { Cluster } from '../../../test/integration/cluster.ts';

const PARTITIONS = 4;
const SENT_TOGETHER = 20_000;
const FAILING_MS = 3_600_000;
const FAILOVER_MS = 120_000;

const OPTIONS = {
  jobs: option.positive('number of jobs').default(10_000_000),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Kill a leader while millions of jobs wait for their next attempt',
  options: OPTIONS,
  run,
});

async function run({ jobs }: Options): Promise<Verdict> {
  const ids = [1, 2, 3];
  const cluster = await Cluster.start({ nodes: ids.map((id) => ({ id })) });
  const brokers = cluster.addresses();
  const admin = cluster.admin();
  await admin.topics.create({ name: 'jobs', partitions: PARTITIONS, replicationFactor: 3 });
  const changes = { 'share.auto.offset.reset': 'earliest', 'share.retry.delays': '2h' };
  await admin.configs.alter({ resource: { type: 'group', name: 'workers' }, changes });

  const producer = new Producer({ brokers });
  for (let first = 0; first < jobs; first += SENT_TOGETHER) {
    const sent = Array.from({ length: Math.min(SENT_TOGETHER, jobs - first) }, (_, at) =>
      producer.send({ topic: 'jobs', partition: at % PARTITIONS, value: 'fails' }),
    );
    await Promise.all(sent);
  }
  printMemory(`${jobs} jobs written`);

  const queue = new ShareConsumer({
    brokers,
    groupId: 'workers',
    topics: ['jobs'],
    config: { 'max.poll.records': 2_000 },
  });
  let failed = 0;
  let repeated = 0;
  let resumedMs: number | undefined;
  const working = work();
  await eventually('all jobs to fail', () => (failed >= jobs ? true : undefined), FAILING_MS);
  printMemory(`${failed} jobs waiting`);

  const { leaderId } = (await admin.topics.describe('jobs')).partitions[0]!;
  const killedMs = performance.now();
  await cluster.node(leaderId).server.kill();
  await producer.send({ topic: 'jobs', partition: 0, key: 'new', value: null });
  const failoverMs = (await eventually('the new job', () => resumedMs, FAILOVER_MS)) - killedMs;
  printMemory(`a new job arrived ${(failoverMs / 1_000).toFixed(1)} s after broker ${leaderId} was killed`);

  await queue.close();
  await working;
  await producer.close();
  await cluster.dispose();
  return { passed: repeated === 0, detail: `${repeated} jobs returned before their delay` };

  async function work(): Promise<void> {
    for await (const job of queue) {
      if (job.record.valueBytes === null) {
        resumedMs ??= performance.now();
        await job.accept();
      } else if (failed >= jobs) {
        repeated += 1;
        await job.accept();
      } else {
        void job.fail().then((isStored) => {
          if (isStored) failed += 1;
        });
      }
    }
  }

  function printMemory(event: string): void {
    const servers = ids.map((id) => cluster.node(id).server).filter(({ isRunning }) => isRunning);
    const sizes = servers.map(({ pid }) => Math.round(processUsage(pid).rssBytes / 2 ** 20));
    print(`${event}; memory of the brokers: ${sizes.join(', ')} MiB`);
  }
}
