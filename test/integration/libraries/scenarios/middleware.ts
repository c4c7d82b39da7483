// Middleware around sending and handling, and the tracing that is built on it.
import { expect } from 'chai';
import type { Item, Span } from '../../../clients/driver-protocol.ts';
import { failureOf, records, type Subject } from '../scenario.ts';

const TWO = { middleware: ['a', 'b'] };

/** The notes of both middleware for one call, with the first one outermost. */
const around = (action: string, target: string, outcome: string): string[] => [
  `a: ${action} ${target}`,
  `b: ${action} ${target}`,
  `b: ${action} ${outcome}`,
  `a: ${action} ${outcome}`,
];

export const middleware: Subject = {
  title: 'Middleware and tracing',
  scenarios: [
    {
      promise: 'runs middleware around a send, in order, and shows it the outcome',
      async check({ open, topic, admin }) {
        const [client, small] = [open(TWO), `${topic}-small`];
        await admin.topics.create({ name: small, configs: { 'max.message.bytes': '1000' } });
        await client.send(topic, 0);
        await failureOf(client.send(small, 'x'.repeat(2000)));
        expect(client.notes).to.deep.equal([
          ...around('send', topic, 'succeeded'),
          ...around('send', small, 'failed'),
        ]);
      },
    },
    {
      promise: 'lets middleware change the headers of every kind of write',
      async check({ open, topic, queue, createTopic, store }) {
        const [client, source, jobs] = [open(TWO), await createTopic('source'), [] as Item[]];
        await client.send(topic, 'send');
        await client.produce(topic, [{ data: 'producer' }]);
        await client.transaction([{ topic, data: 'transaction' }]);
        await client.add(queue, '', 'add');
        await client.addMany(queue, records(0, 2));
        await client.addFlow({ queue, data: 'parent', children: [{ queue, data: 'child' }] });
        await store(source, [0]);
        client.transform(source, source, () => [{ topic, data: 'transform' }]);
        client.work(queue, (job, call) => {
          jobs.push(job);
          if (job.data === 'add')
            call.outputs.push({ topic, data: 'from a job' }, { queue, data: 'follow-up' });
        });
        await client.until(async () => jobs.length === 6 && (await client.read(topic)).length === 5);
        for (const { data, headers } of [...jobs, ...(await client.readItems(topic))])
          expect(String(headers['trail']), String(data)).to.equal('ab');
      },
    },
    {
      promise: 'runs middleware around each call of a handler, and shows it the outcome',
      async check({ open, topic, queue, admin, store, tidemark }) {
        const client = open(TWO);
        const failOnce = ({ attempt }: Item): void => {
          client.notes.push('handler');
          if (attempt === 1) throw new Error('first attempt');
        };
        async function expectTwoCalls(source: string): Promise<void> {
          const expected = ['failed', 'succeeded'].flatMap((end) =>
            around('handle', source, end).toSpliced(2, 0, 'handler'),
          );
          await client.until(() => client.notes.length >= expected.length);
          expect(client.notes.splice(0)).to.deep.equal(expected);
        }
        await store(topic, [0]);
        client.process(topic, topic, failOnce);
        await expectTwoCalls(topic);
        client.process(topic, `${topic}-batches`, failOnce, { inBatches: true });
        await client.until(() => client.notes.at(-1) === 'a: handle succeeded');
        client.notes.length = 0;
        await admin.queues.create(queue, { backoff: 0 });
        await tidemark.queue(queue).add(0);
        client.work(queue, failOnce);
        await expectTwoCalls(queue);
      },
    },
    {
      // One of the chains is Python, Go and Node.
      promise:
        'continues one OpenTelemetry trace from a producer through a worker to a consumer, across languages',
      async check({ open, nextLibrary, topic, queue }) {
        const start = (step: number) => open({ traces: true }, nextLibrary(step));
        const [producer, worker, consumer] = [start(0), start(1), start(2)];
        const handled: Item[] = [];
        worker.work(queue, (job, call) => {
          handled.push(job);
          call.outputs.push({ topic, data: job.data });
        });
        consumer.process(topic, topic, (record) => void handled.push(record));
        await producer.add(queue, 'one', 1);
        await consumer.until(() => producer.spans.length + worker.spans.length + consumer.spans.length >= 4);
        const inWorker = (kind: Span['kind']) => worker.spans.filter((span) => span.kind === kind);
        const chain = [
          ...producer.spans,
          ...inWorker('consumer'),
          ...inWorker('producer'),
          ...consumer.spans,
        ];
        const spanIds = chain.map(({ spanId }) => spanId);
        expect(chain.map(({ kind }) => kind)).to.deep.equal(['producer', 'consumer', 'producer', 'consumer']);
        expect(new Set(chain.map(({ traceId }) => traceId)).size).to.equal(1);
        expect(chain.map(({ parentId }) => parentId)).to.deep.equal(['', ...spanIds.slice(0, -1)]);
        expect(handled.map(({ spanId }) => spanId)).to.deep.equal([spanIds[1], spanIds[3]]);
      },
    },
  ],
};
