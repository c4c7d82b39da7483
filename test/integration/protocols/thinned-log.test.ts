// A Kafka client reads a queue from which retention has removed the jobs between two old ones.
import { expect } from 'chai';
import { CompressionTypes, Kafka, logLevel } from 'kafkajs';
import { connect, Postpone } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { eventually, until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

const topic = 'jobs';

/** Resolves with the offsets of the records up to the job `last`. Each fetch gets one batch. */
async function readOffsets(kafka: Kafka, groupId: string): Promise<readonly number[]> {
  const consumer = kafka.consumer({ groupId, maxBytesPerPartition: 1, maxWaitTimeInMs: 100 });
  const offsets: number[] = [];
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await new Promise<void>((resolve, reject) => {
    consumer
      .run({
        eachMessage: ({ message }) => {
          offsets.push(Number(message.offset));
          if (String(message.value) === '"last"') resolve();
          return Promise.resolve();
        },
      })
      .catch(reject);
  });
  await consumer.disconnect();
  return offsets;
}

describe('a thinned log @extended', () => {
  let server: ServerProcess;

  before(async () => {
    server = await startServer({
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,HTTP://127.0.0.1:0',
        'log.retention.check.interval.ms': '100',
        'group.initial.rebalance.delay.ms': '0',
      },
    });
  });
  after(() => server.dispose());

  it('gives kafkajs the old jobs, across gaps, partial batches and empty ones', async () => {
    const tidemark = connect(server.address);
    const admin = new Admin({ brokers: [server.address] });
    const kafka = new Kafka({ brokers: [server.listeners.KAFKA!], logLevel: logLevel.NOTHING });
    const producer = kafka.producer();
    try {
      const queue = tidemark.queue<string>(topic, { partitions: 1 });
      await queue.add('old');
      await queue.add('done');
      await producer.connect();
      for (const jobs of [
        ['done', 'old', 'done', 'done'],
        ['done', 'done'],
        ['done', 'last'],
      ]) {
        const messages = jobs.map((job) => ({ value: JSON.stringify(job) }));
        await producer.send({ topic, messages, compression: CompressionTypes.GZIP });
      }
      const worker = queue.process(({ data }) =>
        data === 'done' ? Promise.resolve() : Promise.reject(new Postpone('1h')),
      );
      await until(async () => (await queue.counts()).delayed === 3);
      await worker.close();
      // Retention begins only now. A pass while the worker runs could leave a few finished jobs behind, which
      // would not be worth another pass.
      await admin.configs.alter({
        resource: { type: 'topic', name: topic },
        changes: { 'retention.bytes': '0' },
      });
      let reads = 0;
      await eventually('only the old jobs', async () => {
        expect(await readOffsets(kafka, `reader-${reads++}`)).to.deep.equal([0, 3, 9]);
        return true;
      });
    } finally {
      await producer.disconnect();
      await Promise.all([tidemark.close(), admin.close()]);
    }
  });
});
