// Measures the time from `send` of an urgent record to the worker, with one partition and a worker that needs
// 1 ms for each job.
import { setTimeout as delay } from 'node:timers/promises';
import { Producer, ShareConsumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { defineScenario, option, progress, type OptionValues } from '@tidemark/harness';
import { alignedTable, count, fixed } from '../report.ts';
import { range } from '../rounds.ts';
import { ScalingBroker } from '../scaling/broker.ts';

const OPTIONS = {
  backlogs: option.positive('records in the backlog').list().default([1_000_000]),
  trials: option.positive('number of urgent records').default(50),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'How long an urgent record takes to overtake a backlog',
  options: OPTIONS,
  run,
});

const HEADERS = ['BACKLOG', 'PRIORITIES', 'FIRST-MS', 'OVERTAKE-MS', 'RSS-MB'];
const VALUE = new Uint8Array(100);
const URGENT = '9';
/** The priority of each record in the backlog. */
const KINDS = { same: () => 4, mixed: (at: number) => (at * 7) % 9 };
const RECORDS_IN_FLIGHT = 10_000;
const PAUSE_MS = 50;

async function fill(
  producer: Producer,
  topic: string,
  backlog: number,
  levelOf: (at: number) => number,
): Promise<void> {
  for (let sent = 0; sent < backlog; sent += RECORDS_IN_FLIGHT) {
    const length = Math.min(RECORDS_IN_FLIGHT, backlog - sent);
    const send = (_: unknown, at: number) =>
      producer.send({ topic, value: VALUE, headers: { JMSPriority: `${levelOf(sent + at)}` } });
    await Promise.all(Array.from({ length }, send));
  }
}

/** The first time includes starting the worker, and the broker's first look at the backlog. */
async function overtake(
  broker: ScalingBroker,
  producer: Producer,
  topic: string,
  trials: number,
): Promise<readonly number[]> {
  const config = { 'max.poll.records': 1, 'share.acquire.mode': 'record_limit' } as const;
  const queue = new ShareConsumer({ brokers: [broker.address], groupId: topic, topics: [topic], config });
  let arrived = (): void => undefined;
  const running = queue.run(async ({ record }) => {
    if (Buffer.from(record.header('JMSPriority')!).toString() === URGENT) arrived();
    await delay(1);
  });
  const timesMs = [];
  for (let trial = 0; trial <= trials; trial++) {
    const arrival = new Promise<void>((resolve) => (arrived = resolve));
    const startMs = performance.now();
    const sent = producer.send({ topic, value: VALUE, headers: { JMSPriority: URGENT } });
    await Promise.all([sent, Promise.race([arrival, running])]);
    timesMs.push(performance.now() - startMs);
    await delay(PAUSE_MS);
  }
  await Promise.all([queue.close(), running]);
  return timesMs;
}

async function measure(
  backlog: number,
  kind: keyof typeof KINDS,
  trials: number,
): Promise<readonly string[]> {
  progress(`${count(backlog)} records, ${kind} priorities`);
  const broker = await ScalingBroker.start();
  const admin = new Admin({ brokers: [broker.address] });
  const producer = new Producer({ brokers: [broker.address] });
  try {
    await admin.topics.create({ name: kind, partitions: 1 });
    const changes = { 'share.auto.offset.reset': 'earliest', 'share.priority.enable': 'true' };
    await admin.configs.alter({ resource: { type: 'group', name: kind }, changes });
    await fill(producer, kind, backlog, KINDS[kind]);
    const [firstMs, ...timesMs] = await overtake(broker, producer, kind, trials);
    return [
      count(backlog),
      kind,
      count(firstMs),
      range(timesMs, (ms) => fixed(ms, 1)),
      count(broker.usage().rssMebibytes),
    ];
  } finally {
    await Promise.all([admin.close(), producer.close()]);
    await broker.remove();
  }
}

async function run({ backlogs, trials }: Options): Promise<void> {
  const rows = [];
  for (const backlog of backlogs) {
    for (const kind of ['same', 'mixed'] as const) rows.push(await measure(backlog, kind, trials));
  }
  process.stdout.write(alignedTable([HEADERS, ...rows]));
}
