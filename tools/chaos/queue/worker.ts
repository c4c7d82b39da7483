// Works on the jobs of a share group, several at the same time. Arguments: addresses of the brokers, topic,
// group and number of parallel jobs. Prints `ready`, and then the number of each finished job. It runs until
// it is killed.
import { jsonDeserializer, ShareConsumer } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { setTimeout as pause } from 'node:timers/promises';
import type { QueueJob } from './jobs.ts';

const [addresses = '', topic = '', groupId = '', parallel = '1'] = process.argv.slice(2);
const concurrency = Number(parallel);
const queue = new ShareConsumer<Uint8Array, QueueJob>({
  brokers: addresses.split(','),
  groupId,
  topics: [topic],
  // A worker that fetches more keeps jobs from others. Half as many in advance, so that it does not wait for
  // the next ones.
  config: { 'max.poll.records': Math.ceil(concurrency * 1.5), 'share.acquire.mode': 'record_limit' },
  valueDeserializer: jsonDeserializer<QueueJob>,
  onError: (error) => {
    if (error instanceof TidemarkError) process.stderr.write(`${String(error)}\n`);
  },
  onLate: () => undefined,
});
// The test has ended.
process.stdin.resume().on('end', () => process.exit());
process.stdout.write('ready\n');
await queue.run(
  async (job) => {
    const { number, ms, fails } = job.record.value!;
    await pause(ms);
    if (fails === 'always' || (fails === 'once' && job.deliveryCount === 1)) throw new Error(`job ${number}`);
    // If the process is killed now, another worker repeats the job.
    process.stdout.write(`${number}\n`);
  },
  { concurrency },
);
