// Compares docs/reference/openapi.json with a running broker. `make test` also checks that the file is the
// output of its generator.
import { readFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect } from 'chai';
import { logService, methodSchemas } from '@tidemark/grpc';
import { until } from '../../eventually.ts';
import { useHttpBroker } from './http-broker.ts';
import { parseEvents } from './http-client.ts';

const read = (name: string): string =>
  readFileSync(new URL(`../../../docs/reference/${name}`, import.meta.url), 'utf8');

interface Reference {
  readonly $ref: string;
}
interface Body {
  readonly content: Record<
    string,
    { readonly schema: Reference; readonly 'x-events': Record<string, Reference> }
  >;
}
interface Operation {
  readonly operationId: string;
  readonly parameters: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody: Body;
  readonly responses: Record<string, Body>;
}

/** Clients must accept new properties, but the file has to list all that exist today. */
const closed = (_: string, value: unknown): unknown =>
  typeof value === 'object' && value !== null && 'properties' in value
    ? { ...value, additionalProperties: false }
    : value;
const api = JSON.parse(read('openapi.json'), closed) as {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: object;
};
const operations = Object.entries(api.paths).flatMap(([path, methods]) =>
  Object.entries(methods).map(([method, operation]) => ({ ...operation, path, method })),
);
const operationOf = (id: string) => operations.find(({ operationId }) => operationId === id)!;

describe('the OpenAPI file', () => {
  const scene = useHttpBroker({ 'group.initial.rebalance.delay.ms': '0' });
  const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(
    { components: api.components },
    'api',
  );
  const seen = new Set<string>();

  function check(where: string, { $ref }: Reference, value: unknown): void {
    const validate = ajv.getSchema(`api${$ref}`)!;
    expect(validate(value), `${where}: ${ajv.errorsText(validate.errors)}`).to.equal(true);
    seen.add(where);
  }

  /** Sends a request, and checks its status and its body. An event stream is read up to the event `last`. */
  async function send(operationId: string, url: string, body?: string, last = 'end'): Promise<number> {
    const { method, responses } = operationOf(operationId);
    const request = body === undefined ? {} : { body, headers: { 'content-type': 'application/json' } };
    const response = await scene.http.open(url, { method: method.toUpperCase(), ...request });
    const key = [`${response.status}`, `${String(response.status)[0]}XX`, 'default'].find(
      (each) => each in responses,
    )!;
    const [type] = response.headers['content-type']!.split(';');
    const described = responses[key]!.content[type!]!;
    if (type === 'text/event-stream') {
      for await (const { name, data } of parseEvents(response.body)) {
        check(`${operationId} ${name}`, described['x-events'][name]!, data);
        if (name === last) break;
      }
      response.body.destroy();
    } else
      check(`${operationId} ${key}`, described.schema, JSON.parse((await response.body.toArray()).join('')));
    return response.status;
  }

  it('has every unary call, and the reference names every short path and parameter', () => {
    const unary = methodSchemas().filter(
      ({ path, responseStream }) => path.startsWith('/tidemark.v1.') && !responseStream,
    );
    const [short, calls] = [true, false].map((is) =>
      operations.filter(({ path }) => path.startsWith('/v1/') === is),
    );
    expect(calls!.map(({ path }) => path)).to.have.members(unary.map(({ path }) => path));
    const reference = read('http.md');
    for (const { method, path, parameters } of short!) {
      expect(reference).to.contain(`\`${method.toUpperCase()} ${path}\``);
      for (const { name, in: place } of parameters)
        if (place === 'query') expect(reference).to.contain(`\`${name}\``);
    }
  });

  it('describes the responses of the short paths', async () => {
    await scene.broker.createTopic('orders');
    const records = '/v1/topics/orders/records';
    await send('writeRecord', `${records}?key=a&header=a:%00`, '\0');
    await send('writeRecord', `${records}?key=%00&acks=0`, 'x'.repeat(70_000));
    await send('writeRecord', `${records}?key=a&tombstone=true`, '');
    await send('writeRecord', `${records}?acks=2`, '');
    await send('readRecords', `${records}?max_message_bytes=65536`);
    await send('readRecords', `${records}?limit=0`);
    await scene.broker.call(logService.DeleteRecords, {
      partitions: [{ topic: 'orders', partition: 0, beforeOffset: 1 }],
    });
    await send('readRecords', `${records}?partition=0&offset=0`);
    const job = '/v1/queues/mails/jobs/a';
    await send('addJob', '/v1/queues/mails/jobs?id=a&name=n&key=k&backoff=0&header=a:b', '1');
    await send('addJob', '/v1/queues/orders/jobs', '1');
    await send('getJob', `${job}?wait=1ms`);
    await send('getJob', `${job}bsent`);
    await send('watchQueue', '/v1/queues/mails/events', undefined, 'started');
    scene.tidemark.queue('mails').process((running) => {
      running.progress(1);
      running.log('line');
      if (running.attempt === 1) throw new Error('once');
      return { ok: true };
    });
    await send('watchJob', `${job}/events`);
    await send('getJob', `${job}?wait=5m`);
    expect([...seen]).to.include.members([
      ...['200', '4XX'].flatMap((key) => [`writeRecord ${key}`, `addJob ${key}`]),
      ...['started', 'message', 'caught_up', 'gap', 'warning', 'end', 'default'].map(
        (key) => `readRecords ${key}`,
      ),
      ...['200', '202', 'default'].map((key) => `getJob ${key}`),
      ...['started', 'message', 'end'].map((key) => `watchJob ${key}`),
      'watchQueue started',
    ]);
  });

  it('describes the request and the response of every call', async () => {
    const [topic, queue, group] = [{ topic: 't' }, { queue: 'q' }, { group: 'g' }];
    const [job, data] = [{ ...queue, id: 'a' }, btoa('{}')];
    async function call(name: string, request: object, status = 200): Promise<void> {
      const { path, requestBody } = operationOf(name);
      check(`${name} request`, requestBody.content['application/json']!.schema, request);
      expect(await send(name, path, JSON.stringify(request)), name).to.equal(status);
    }
    await call('CreateTopic', { ...topic, partitionCount: 1, configs: { 'retention.ms': '86400000' } });
    await call('CreateTopic', topic, 409);
    await call('AddPartitions', { ...topic, totalCount: 2 });
    await call('AlterConfig', { ...topic, removeConfigs: ['retention.ms'] });
    await call('ProduceRecords', {
      ...topic,
      acks: 'ACKS_ALL',
      records: [{ value: data, timestampMs: `${Date.now()}` }],
    });
    await call('CommitTransaction', {
      writes: [{ ...topic, records: [{ value: data }] }],
      sequence: { transactionalId: 'w', number: 1 },
    });
    for (const name of ['DescribeTopic', 'DescribeConfig']) await call(name, topic);
    const worker = scene.tidemark.topic('t').process('g', () => undefined);
    await until(async () => (await scene.admin.groups.listOffsets('g')).some(({ offset }) => offset > 0));
    await call('DescribeConsumerGroup', group);
    await worker.close();
    await call('ResetConsumerGroup', { ...group, ...topic, edge: 'TOPIC_EDGE_EARLIEST' });
    await call('DeclareQueue', { ...queue, options: { attempts: 2 } });
    await call('AlterQueue', { ...queue, options: { jitter: 0.5 } });
    await call('AddJobs', { ...queue, jobs: [{ id: 'a', data, delayMs: 3_600_000 }] });
    await call('AddFlow', {
      jobs: [
        { ...queue, job: { id: 'root' } },
        { ...queue, job: { data } },
      ],
    });
    await call('GetChildren', { ...queue, id: 'root' });
    await call('ListQueueJobs', { ...queue, state: 'QUEUE_JOB_STATE_DELAYED' });
    for (const name of ['FindJob', 'RunJobNow', 'CancelJob']) await call(name, job);
    for (const name of ['ResendJobs', 'DiscardJobs']) await call(name, { ...queue, all: true });
    await call('PutRecurringJob', { ...queue, name: 'daily', cron: '0 3 * * *', job: { data } });
    for (const name of ['DescribeQueue', 'GetJobCounts', 'ListRecurringJobs']) await call(name, queue);
    for (const name of ['ListTopics', 'ListQueues', 'ListConsumerGroups']) await call(name, {});
    await call('DeleteRecurringJob', { ...queue, name: 'daily' });
    await call('DeleteQueue', queue);
    await call('DeleteConsumerGroup', group);
    await call('DeleteTopic', topic);
    const calls = operations.filter(({ path }) => !path.startsWith('/v1/'));
    expect([...seen]).to.include.members(calls.map(({ operationId }) => `${operationId} 200`));
  });
});
