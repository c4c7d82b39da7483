import { on } from 'node:events';
import { status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  adminService,
  CLIENT_ID_HEADER,
  clusterService,
  logService,
  queueService,
  recordService,
  securityService,
  type CallDefinition,
} from '@tidemark/grpc';
import { THROTTLE_CORRELATION_ID, type ProduceStreamResponseOutput } from '@tidemark/messages';
import { until } from '../../../../test/eventually.ts';
import { streamed } from '../../../../test/streamed-calls.ts';
import { TestBroker, batchOf, withStoppedClock } from './harness.ts';
import { TestCaller } from './security-harness.ts';

/** No call waits this long. */
const DEADLINE_MS = 60_000;

describe('client quotas', () => {
  let broker: TestBroker;
  const callers: TestCaller[] = [];
  const caller = (clientId: string): TestCaller => {
    const made = new TestCaller(broker.port, { [CLIENT_ID_HEADER]: clientId });
    callers.push(made);
    return made;
  };
  const limit = async (clientId: string, name: string, value: number): Promise<void> => {
    await broker.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { clientId }, changes: [{ name, value }] }],
    });
  };

  before(async () => {
    broker = await TestBroker.start({ 'auto.create.topics.enable': 'true' });
    for (const topic of ['flooded', 'single', 'read']) await broker.createTopic(topic);
  });
  after(async () => {
    for (const { client } of callers.splice(0)) client.close();
    await broker.stop();
  });

  const MIB = 1024 * 1024;
  const batch = batchOf(['x'.repeat(64 * 1024)]);

  /**
   * Sends until `stop` is called, and ignores all throttling. Counts the acknowledged bytes and keeps the
   * longest throttle time.
   */
  function flood(from: TestCaller): { bytes: number; throttleMs: number; readonly stop: () => void } {
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const stream = from.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    const flooding = { bytes: 0, throttleMs: 0, stop: () => stream.cancel() };
    let sent = 0;
    const send = (): void => {
      const partitions = [{ topic: 'flooded', partition: 0, batches: batch }];
      stream.write({ correlationId: ++sent, request: { acks: 'ACKS_LEADER', partitions } });
    };
    stream.on('error', () => undefined);
    stream.on('data', ({ response }: ProduceStreamResponseOutput) => {
      flooding.bytes += batch.length;
      flooding.throttleMs = Math.max(flooding.throttleMs, response!.throttleMs);
      send();
    });
    while (sent < 32) send();
    return flooding;
  }

  it('throttle all produce streams of a client that ignores throttling, but no other client @extended', async () => {
    const rate = MIB / 8;
    await limit('greedy-flooder', 'producer_byte_rate', rate);
    const startedMs = performance.now();
    const [first, second] = [flood(caller('greedy-flooder')), flood(caller('greedy-flooder'))];
    await until(() => first.throttleMs > 0 || second.throttleMs > 0);
    const other = flood(caller('other'));
    await until(() => other.bytes > 4 * MIB);
    other.stop();
    expect(other.throttleMs).to.equal(0);
    await until(() => first.bytes + second.bytes > 4 * batch.length);
    for (const { stop } of [first, second]) stop();
    const seconds = (performance.now() - startedMs) / 1000;
    // The rate, the burst of one second, and the last request of each stream, which may overdraw the quota.
    expect(first.bytes + second.bytes).to.be.at.most((seconds + 1) * rate + 4 * batch.length);
  });

  it('delay a new stream of a client that is over the limit', async () => {
    await limit('greedy-caller', 'producer_byte_rate', 64 * 1024);
    const greedy = caller('greedy-caller');
    const request = (bytes: number) => ({
      partitions: [{ topic: 'single', partition: 0, batches: batchOf(['x'.repeat(bytes)]) }],
    });
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const startedMs = performance.now();
    // The burst covers one second. The request exceeds it by half a second, so the next call waits.
    const { throttleMs } = await withStoppedClock(() => greedy.call(streamed.Produce, request(96 * 1024)));
    expect(throttleMs).to.be.within(500, 600);
    await greedy.client
      .makeServerStreamRequest(path, requestSerialize, responseDeserialize, { request: request(1) })
      .toArray();
    expect(performance.now() - startedMs).to.be.at.least(500);
  });

  it('throttle a consumer @extended', async () => {
    for (let sent = 0; sent < 64; sent++)
      await broker.produce({ topic: 'read', partition: 0, batches: batch });
    await limit('greedy-reader', 'consumer_byte_rate', 2 * MIB);
    const { path, requestSerialize, responseDeserialize } = logService.FetchStream;
    const stream = caller('greedy-reader').client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
    );
    let bytes = 0;
    stream.on('error', () => undefined);
    stream.on('data', (push: { results: { batches: Buffer }[] }) => {
      for (const { batches } of push.results) bytes += batches.length;
    });
    const startedMs = performance.now();
    stream.write({
      add: [{ topic: 'read', partition: 0, fetchOffset: 0, positionId: 1, partitionMaxBytes: 128 * 1024 }],
      creditBytes: 100 * MIB,
      maxBytes: 128 * 1024,
    });
    await until(() => bytes === 64 * batch.length);
    stream.cancel();
    // The burst covers half of the 4 MiB, and the last response may overdraw the quota.
    expect(performance.now() - startedMs).to.be.at.least(900);
  });

  it('notify a throttled producer when the quota is increased', async () => {
    await limit('raised', 'producer_byte_rate', 1_000);
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const stream = caller('raised').client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    stream.on('error', () => undefined);
    const responses = on(stream, 'data');
    const next = async (): Promise<readonly [number, number]> => {
      const { value } = (await responses.next()) as { value: [ProduceStreamResponseOutput] };
      return [value[0].correlationId, value[0].response!.throttleMs];
    };
    const send = (correlationId: number): void => {
      const partitions = [{ topic: 'single', partition: 0, batches: batch }];
      stream.write({ correlationId, request: { acks: 'ACKS_LEADER', partitions } });
    };
    send(1);
    const [first, throttleMs] = await next();
    expect(first).to.equal(1);
    expect(throttleMs).to.be.greaterThan(30_000);
    send(2);
    await limit('raised', 'producer_byte_rate', 100 * MIB);
    expect(await next()).to.deep.equal([THROTTLE_CORRELATION_ID, 0]);
    expect(await next()).to.deep.equal([2, 0]);
    stream.cancel();
  });

  it('refuse a call at once and without effect if its throttle time exceeds its deadline', async () => {
    await broker.createTopic('hopeless');
    await limit('hasty', 'producer_byte_rate', 1);
    await limit('hasty', 'consumer_byte_rate', 1);
    const hasty = caller('hasty');
    const write = (bytes: number) => ({ topic: 'hopeless', records: [{ value: Buffer.alloc(bytes) }] });
    const read = { partitions: [{ topic: 'hopeless', partition: 0, fetchOffset: 0 }] };
    const expectRefusal = async <I, O>(method: CallDefinition<I, O>, request: I): Promise<void> => {
      const { path, requestSerialize, responseDeserialize } = method;
      const options = { deadline: Date.now() + DEADLINE_MS };
      const error = await new Promise<ServiceError | null>((resolve) => {
        hasty.client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, resolve);
      });
      expect(error?.code, error?.details).to.equal(status.RESOURCE_EXHAUSTED);
      expect(Number(error!.metadata.get('grpc-retry-pushback-ms')[0])).to.be.above(DEADLINE_MS);
    };
    // Each of these two calls exceeds a quota by more than a day.
    await hasty.call(recordService.ProduceRecords, write(100_000));
    await hasty.call(streamed.Fetch, read);
    await expectRefusal(recordService.ProduceRecords, write(1));
    await expectRefusal(logService.SearchRecords, { topic: 'hopeless', partition: 0 });
    const sequence = { transactionalId: 'hasty', number: 1 };
    await expectRefusal(recordService.CommitTransaction, { writes: [write(1)], sequence });
    const { receipts } = await broker.call(recordService.ProduceRecords, write(1));
    expect(receipts[0]!.offset).to.equal(1);

    // A changed quota begins without debt.
    await limit('hasty', 'producer_byte_rate', 2);
    const jobs = { queue: 'hopeless-jobs', jobs: [{ data: Buffer.alloc(100_000) }] };
    await hasty.call(queueService.AddJobs, jobs);
    await expectRefusal(queueService.AddJobs, jobs);
  });

  it('reject topic changes above controller_mutation_rate', async () => {
    await limit('greedy-changer', 'controller_mutation_rate', 0.01);
    const greedy = caller('greedy-changer');
    const create = async (name: string, partitionCount: number): Promise<string | undefined> => {
      const { results } = await greedy.call(adminService.CreateTopics, {
        topics: [{ name, partitionCount }],
      });
      expect(results[0]!.name).to.equal(name);
      return results[0]!.error?.name;
    };
    expect(await create('a', 10)).to.equal(undefined);
    expect(await create('c', 1)).to.equal('THROTTLING_QUOTA_EXCEEDED');
    const { results } = await greedy.call(adminService.DeleteTopics, { topics: [{ name: 'a' }] });
    expect(results[0]!.error?.name).to.equal('THROTTLING_QUOTA_EXCEEDED');
    expect((await broker.createTopic('d')).error).to.equal(null);
  });

  it('apply to automatically created topics', async () => {
    await limit('greedy-asker-of-topics', 'controller_mutation_rate', 0.01);
    const greedy = caller('greedy-asker-of-topics');
    const sendRequest = async (
      from: TestCaller,
      names: readonly string[],
    ): Promise<(string | undefined)[]> => {
      const { topics } = await from.call(clusterService.GetMetadata, {
        topics: names.map((name) => ({ name })),
      });
      return topics.map(({ error }) => error?.name);
    };
    const many = Array.from({ length: 15 }, (_, at) => `made-${at}`);
    expect(await sendRequest(greedy, many)).to.deep.equal(many.map(() => undefined));
    expect(await sendRequest(greedy, ['too-many'])).to.deep.equal(['UNKNOWN_TOPIC_OR_PARTITION']);
    expect(await sendRequest(caller('other'), ['too-many'])).to.deep.equal([undefined]);
  });
});
