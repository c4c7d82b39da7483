// Jobs of all kinds, flows, scheduled records and a cron schedule. Handlers write their effect in the
// transaction of their job.
import { connect, UnrecoverableError, type Tidemark } from '@tidemark/client';
import { RETENTION_MS } from '../soak-cluster.ts';
import { EFFECTS, ON_PURPOSE, PARTITIONS, type Effect, type Workload } from '../workload.ts';

export const QUEUE_OPTIONS = {
  attempts: 20,
  backoff: [500],
  deduplicationWindow: RETENTION_MS,
  keepFinished: { age: RETENTION_MS },
};
/** On a busy machine, workers would otherwise fall behind until jobs miss their deadline. */
export const MAX_BACKLOG = 8;
const OPTIONS = { ...QUEUE_OPTIONS, partitions: PARTITIONS.length };

export async function startJobs(load: Workload): Promise<void> {
  const tidemark = connect(load.client.brokers, { config: load.client.config, onError: load.onError });
  await addJobs(load, tidemark);
  addFlows(load, tidemark);
  await addSchedules(load, tidemark);
}

async function addJobs(load: Workload, tidemark: Tidemark): Promise<void> {
  const { admin } = load.options.soak;
  const ledger = load.ledger('jobs');
  const jobs = tidemark.queue<Effect>('soak-jobs', OPTIONS);
  await admin.queues.create(jobs.name, OPTIONS);
  // Closed dead letters do not follow the retention of the cluster.
  await admin.configs.alter({
    resource: { type: 'topic', name: `${jobs.name}-dead` },
    changes: { 'retention.ms': `${RETENTION_MS}` },
  });
  const effects = tidemark.topic<Effect>(EFFECTS);
  /** Jobs that are going to be dead once. */
  const doomed = new Set<number>();
  load.every(
    1_500,
    async () =>
      ledger.outstanding < MAX_BACKLOG &&
      ledger.write((number) => {
        if (number % 50 === 49) doomed.add(number);
        const kinds = [
          {},
          { id: `job-${number}` },
          { key: `key-${number >> 4}` },
          { delay: 3_000 },
          { priority: 9 },
        ];
        return jobs.add({ ledger: ledger.name, number }, kinds[number % kinds.length]);
      }),
  );
  jobs.process(
    async (job) => {
      const { number } = job.data;
      job.progress(number);
      await effects.send(job.data, load.options.planted === 'repeat' ? {} : { transaction: job.transaction });
      if (doomed.delete(number)) throw new UnrecoverableError(ON_PURPOSE);
      if (number % 7 === 6 && job.attempt === 1) throw new Error(ON_PURPOSE);
      return number;
    },
    { concurrency: 4 },
  );
  load.forever(20_000, () => jobs.resendAll());
}

function addFlows(load: Workload, tidemark: Tidemark): void {
  const ledger = load.ledger('flows');
  const parents = tidemark.queue<Effect>('soak-parents', QUEUE_OPTIONS);
  const children = tidemark.queue<number, number>('soak-children', OPTIONS);
  const effects = tidemark.topic<Effect>(EFFECTS);
  load.every(
    6_000,
    async () =>
      ledger.outstanding < MAX_BACKLOG &&
      ledger.write((number) =>
        tidemark.addFlow({
          queue: parents,
          id: `flow-${number}`,
          data: { ledger: ledger.name, number },
          children: [number, number + 1].map((data) => ({ queue: children, data })),
        }),
      ),
  );
  children.process((job) => job.data);
  parents.process(async (job) => {
    const { number } = job.data;
    const results = (await job.children<number>()).map(({ result }) => result).join();
    if (results !== `${number},${number + 1}`)
      load.options.report(`wrong-results: flow ${number} got ${results}`);
    await effects.send(job.data, { transaction: job.transaction });
  });
}

async function addSchedules(load: Workload, tidemark: Tidemark): Promise<void> {
  const scheduled = load.ledger('schedules');
  const effects = tidemark.topic<Effect>(EFFECTS);
  load.every(3_000, () =>
    scheduled.write((number) =>
      effects.send({ ledger: scheduled.name, number }, { delay: (number % 30) * 1_000 + 1 }),
    ),
  );

  // Runs of a cron schedule have no numbers, so the ledger checks only that another one always follows.
  const cron = load.ledger('cron');
  const ticks = tidemark.queue('soak-cron', QUEUE_OPTIONS);
  let onTick = (): void => undefined;
  await ticks.cron('tick', '*/10 * * * * *', null);
  ticks.process(() => onTick());
  load.every(30_000, () =>
    cron.write(async (number) => {
      await new Promise<void>((resolve) => (onTick = resolve));
      cron.see(number);
    }),
  );
}
