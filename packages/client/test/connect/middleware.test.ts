// Middleware, tracing, and the asynchronous context of handlers.
import { AsyncLocalStorage } from 'node:async_hooks';
import { context, SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-base';
import { expect } from 'chai';
import { connect, tracing, type Incoming, type Middleware } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';
import { rejection } from '../fixture.ts';
import { collected, connectScenario } from './connect-scenario.ts';

const text = (bytes: Uint8Array | null | undefined): string => Buffer.from(bytes ?? []).toString();

describe('middleware', () => {
  const log: string[] = [];
  beforeEach(() => (log.length = 0));
  const named = (name: string): Middleware => ({
    async send({ kind, topic, headers }, next) {
      headers['path'] = `${String(headers['path'] ?? '')}${name}`;
      const receipt = await next();
      log.push(`${name} sent ${kind} ${topic} ${Object.keys(receipt).join()}`);
    },
    async handle({ kind, group }, next) {
      log.push(`${name} handles ${kind} ${group}`);
      log.push(`${name} got ${String(await next())}`);
    },
  });

  connectScenario(
    'runs with the first one outermost, and need not return the result',
    async ({ tidemark }) => {
      const queue = tidemark.queue('jobs');
      const { id } = await queue.add(1, { id: 'kept' });
      queue.process((job) => `${job.id}:${text(job.headers['path'])}`);
      expect(await queue.wait(id)).to.equal('kept:ab');
      expect(log).to.deep.equal([
        ...['b sent job jobs partition,offset', 'a sent job jobs partition,offset'],
        ...['a handles job jobs', 'b handles job jobs', 'b got kept:ab', 'a got kept:ab'],
      ]);
    },
    { middleware: [named('a'), named('b')] },
  );

  connectScenario(
    'wraps every kind of write',
    async ({ tidemark }) => {
      const [queue, topic] = [tidemark.queue('jobs'), tidemark.topic('orders')];
      const paths: string[] = [];
      queue.process(({ headers }) => void paths.push(text(headers['path'])));
      await queue.addMany([{ data: 1 }]);
      await queue.request(2);
      await queue.wait((await tidemark.addFlow({ queue, children: [{ queue }] })).id);
      await tidemark.transaction((transaction) => void topic.send(3, { transaction }));
      await topic.send(4, {
        headers: [
          { key: 'twice', value: '1' },
          { key: 'twice', value: '2' },
        ],
      });
      const records = await collected(topic.read());
      expect([...paths, ...records.map(({ headers }) => text(headers['path']))].join('')).to.equal('aaaaaa');
      expect(records.find(({ data }) => data === 4)!.record.headers).to.have.length(3);
    },
    { middleware: [named('a')] },
  );

  const censor: Middleware = {
    async send({ value }, next) {
      if (text(value) === '"secret"') throw new Error('censored');
      if (text(value) === '"slow"') await new Promise(() => undefined);
      if (text(value) !== '"dropped"') await next().catch(() => undefined);
    },
  };
  connectScenario(
    'cannot lose a write or its error silently',
    async ({ fixture, tidemark }) => {
      const queue = tidemark.queue('jobs');
      await queue.add('first');
      const inTransaction = (data: string) =>
        tidemark.transaction((transaction) => void queue.add(data, { transaction }));
      const failures = [
        [() => queue.add('dropped'), 'has not passed on'],
        [() => queue.add('x'.repeat(9_000_000)), 'TOO_LARGE'],
        [() => tidemark.addFlow({ queue, children: [{ queue, data: 'secret' }] }), 'censored'],
        [() => tidemark.transaction((transaction) => queue.add('secret', { transaction })), 'censored'],
        [() => inTransaction('slow'), 'await each call'],
      ] as const;
      for (const [call, message] of failures) expect((await rejection(call())).message).to.contain(message);
      expect(await fixture.values('jobs')).to.deep.equal(['"first"']);
      expect(() => connect('a:1', { middleware: [tracing as never] })).to.throw('such as [tracing()]');
    },
    { middleware: [censor] },
  );

  const ignoring: Middleware = {
    handle: ({ data }, next) => (data === 'skipped' ? undefined : next().catch(() => undefined)),
  };
  connectScenario(
    'can skip a handler, and catch its error',
    async ({ tidemark, errors }) => {
      const queue = tidemark.queue('jobs');
      queue.process(({ data }) => Promise.reject(new Error(`${log.push(String(data))}`)));
      for (const data of ['skipped', 'caught']) expect(await queue.request(data)).to.equal(undefined);
      expect({ log, errors }).to.deep.equal({ log: ['caught'], errors: [] });
    },
    { middleware: [ignoring] },
  );
});

describe('the asynchronous context', () => {
  const storage = new AsyncLocalStorage<string>();
  after(() => storage.disable());

  connectScenario('of a handler is its own', async ({ fixture, tidemark }) => {
    const [queue, topic] = [tidemark.queue('jobs'), tidemark.topic('orders', { partitions: 1 })];
    for (const data of [1, 2, 3]) await Promise.all([queue.add(data), topic.send(data)]);
    const seen: unknown[] = [];
    const handler = (): void => {
      seen.push(storage.getStore());
      storage.enterWith('an earlier handler');
    };
    storage.run('the caller', () => [queue.process(handler), topic.process('billing', handler)]);
    await fixture.until(() => seen.length === 6);
    expect(seen).to.deep.equal(Array(6).fill(undefined));
  });

  it('of a caller reaches its serializer and transaction, but no connection', () =>
    ClientFixture.run(async (fixture) => {
      const { brokers, clock, random, transport } = fixture.main.options;
      const [own, connections] = [new Set<unknown>(), new Set<unknown>()];
      await storage.run('a request', async () => {
        const tidemark = connect(brokers, {
          clock,
          random,
          transport: (address) => (connections.add(storage.getStore()), transport!(address)),
        });
        const serializer = () => (own.add(storage.getStore()), Buffer.from('1'));
        const topic = tidemark.topic('orders', { serializer });
        await topic.send(1);
        await tidemark.transaction((transaction) => topic.send(2, { transaction }));
        await tidemark.queue('jobs', { serializer }).cron('daily', '0 0 * * *', 3);
        await collected(topic.read());
        await tidemark.close();
      });
      expect({ own: [...own], connections: [...connections] }).to.deep.equal({
        own: ['a request'],
        connections: [undefined],
      });
    }));
});

describe('tracing', () => {
  before(() => context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable()));
  after(() => context.disable());
  const exporter = new InMemorySpanExporter();
  const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });

  connectScenario(
    'continues one trace through a topic and a queue',
    async ({ fixture, tidemark, errors }) => {
      const [topic, queue] = [tidemark.topic('orders'), tidemark.queue('mails', { attempts: 1 })];
      const remote = 'f'.repeat(16);
      await topic.send(1, {
        headers: { traceparent: `00-${'a'.repeat(32)}-${remote}-01`, tracestate: 'vendor=1' },
      });
      topic.process('billing', ({ transaction, headers }) => queue.add(2, { transaction, headers }));
      let last: Incoming | undefined;
      queue.process((job) => Promise.reject(new Error((last = job).id)));
      await fixture.until(() => errors.length > 0);
      const spans = exporter.getFinishedSpans();
      const chain: unknown[] = [];
      let parentId = remote;
      while (chain.length < spans.length) {
        const span = spans.find(({ parentSpanContext }) => parentSpanContext?.spanId === parentId)!;
        chain.push([span.name, span.kind, span.status.code]);
        parentId = span.spanContext().spanId;
      }
      expect(chain).to.deep.equal([
        ['send orders', SpanKind.PRODUCER, SpanStatusCode.UNSET],
        ['process orders', SpanKind.CONSUMER, SpanStatusCode.UNSET],
        ['send mails', SpanKind.PRODUCER, SpanStatusCode.UNSET],
        ['process mails', SpanKind.CONSUMER, SpanStatusCode.ERROR],
      ]);
      expect(text(last!.headers['tracestate'])).to.equal('vendor=1');
    },
    { middleware: [tracing({ tracerProvider })] },
  );
});
