// The same as load/QueueLoad.java, with Tidemark's own client:
// `queue-load.js SERVERS TOPIC GROUP JOBS MAX_POLL_RECORDS`.
import { setTimeout as delay } from 'node:timers/promises';
import { Producer, ShareConsumer } from '@tidemark/client';

const WORKERS = 100;
const ATTEMPTS = 5;
const JOIN_MS = 20_000;
const STALLED_MS = 60_000;

const [servers = '', topic = '', groupId = '', count, maxPollRecords] = process.argv.slice(2);
const brokers = servers.split(',');
const jobs = Array.from({ length: Number(count) }, (_, number) => {
  const kind = number % 100;
  return {
    ms: 10 + ((number * 197) % 491),
    expected: kind === 0 ? ATTEMPTS : kind <= 5 ? 2 : 1,
    attempts: 0,
  };
});
let left = jobs.reduce((sum, { expected }) => sum + expected, 0);
let firstMs = 0;
let lastMs: number;

const consumers = Array.from(
  { length: WORKERS },
  () =>
    new ShareConsumer({
      brokers,
      groupId,
      topics: [topic],
      config: { 'max.poll.records': Number(maxPollRecords), 'share.acquire.mode': 'record_limit' },
    }),
);
const runs = consumers.map((consumer) =>
  consumer.run(async ({ record }) => {
    if (firstMs === 0) firstMs = performance.now();
    const job = jobs[Buffer.from(record.valueBytes!).readInt32BE()]!;
    await delay(job.ms);
    lastMs = performance.now();
    left--;
    if (++job.attempts < job.expected || job.expected === ATTEMPTS) throw new Error('this job fails');
  }),
);
await delay(JOIN_MS);
const producer = new Producer({ brokers });
const partitions = (await producer.partitionsFor(topic)).length;
const send = (_: unknown, number: number): Promise<unknown> => {
  const value = Buffer.alloc(4);
  value.writeInt32BE(number);
  return producer.send({ topic, partition: number % partitions, value });
};
await Promise.all(jobs.map(send));
lastMs = performance.now();
while (left > 0 && performance.now() - lastMs < STALLED_MS) await delay(100);
const seconds = (lastMs - firstMs) / 1_000;
const usefulSeconds = jobs.reduce((sum, { ms, expected }) => sum + (ms * expected) / 1_000, 0);
const wrong = jobs.filter(({ attempts, expected }) => attempts !== expected).length;
process.stdout.write(`${JSON.stringify({ seconds, used: usefulSeconds / WORKERS / seconds, wrong })}\n`);
await Promise.all([...consumers.map((consumer) => consumer.close()), producer.close()]);
await Promise.all(runs);
