// A process with workers that reply to requests at once: `worker.js ADDRESS group|queue COUNT`. The benchmark starts it and ends it by closing
// the channel.
import { Consumer, ShareConsumer } from '@tidemark/client';
import { TOPIC, type WorkerKind } from './topic.ts';

const [address = '', kind, count] = process.argv.slice(2) as [string?, WorkerKind?, string?];
const brokers = [address];

function startConsumer(): () => Promise<void> {
  const consumer = new Consumer({ brokers, groupId: 'group' });
  consumer.subscribe([TOPIC]);
  const run = consumer.run({ concurrency: 10, eachMessage: (record) => void consumer.reply(record, null) });
  run.catch(fail);
  return () => consumer.close();
}

function startShareConsumer(): () => Promise<void> {
  const queue = new ShareConsumer({ brokers, groupId: 'queue', topics: [TOPIC] });
  const run = queue.run(
    async (job) => {
      await queue.reply(job, null);
    },
    { concurrency: 100 },
  );
  run.catch(fail);
  return () => queue.close();
}

function fail(error: unknown): never {
  process.stderr.write(`a worker has failed: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}

const closes = Array.from({ length: Number(count) }, kind === 'queue' ? startShareConsumer : startConsumer);
process.on('disconnect', () => {
  Promise.all(closes.map((close) => close())).then(() => process.exit(0), fail);
});
