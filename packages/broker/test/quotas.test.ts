import { on } from 'node:events';
import { expect } from 'chai';
import { adminService, clusterService, logService, securityService, CLIENT_ID_HEADER } from '@tidemark/grpc';
import { THROTTLE_CORRELATION_ID, type ProduceStreamResponseOutput } from '@tidemark/messages';
import { batchOf, TestBroker } from './harness.ts';
import { TestCaller } from './security-harness.ts';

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

  /** Sends for `forMs` and ignores all throttling. Returns the number of acknowledged bytes and the longest throttle time received. */
  async function flood(from: TestCaller, forMs: number): Promise<{ bytes: number; throttleMs: number }> {
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const stream = from.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    let bytes = 0;
    let throttleMs = 0;
    let sent = 0;
    stream.on('error', () => undefined);
    stream.on('data', ({ response }: ProduceStreamResponseOutput) => {
      bytes += batch.length;
      throttleMs = Math.max(throttleMs, response!.throttleMs);
    });
    const until = performance.now() + forMs;
    while (performance.now() < until) {
      const partitions = [{ topic: 'flooded', partition: 0, batches: batch }];
      const more = stream.write({ correlationId: ++sent, request: { acks: 'ACKS_LEADER', partitions } });
      await new Promise((resolve) => (more ? setImmediate(resolve) : setTimeout(resolve, 5)));
    }
    stream.cancel();
    return { bytes, throttleMs };
  }

  it('throttle all produce streams of a client that ignores throttling, but no other client', async () => {
    // Low enough that the unlimited producer is faster on any machine.
    const rate = MIB / 8;
    await limit('greedy-flooder', 'producer_byte_rate', rate);
    const startedMs = performance.now();
    const [first, second, other] = await Promise.all([
      flood(caller('greedy-flooder'), 1_800),
      flood(caller('greedy-flooder'), 1_800),
      flood(caller('other'), 1_800),
    ]);
    const seconds = (performance.now() - startedMs) / 1000;
    const greedy = first.bytes + second.bytes;
    // The rate, the burst of one second, and the last request of each stream, which may overdraw the quota.
    expect(greedy).to.be.at.most((seconds + 1) * rate + 4 * batch.length);
    expect(greedy).to.be.at.least(rate);
    expect(Math.max(first.throttleMs, second.throttleMs)).to.be.greaterThan(0);
    expect(other.bytes).to.be.greaterThan(2 * greedy);
    expect(other.throttleMs).to.equal(0);
  });

  it('delay unary calls over the limit', async () => {
    await limit('greedy-caller', 'producer_byte_rate', 64 * 1024);
    const greedy = caller('greedy-caller');
    const quarter = batchOf(['x'.repeat(16 * 1024)]);
    const produce = async (batches = quarter): Promise<number> => {
      const partitions = [{ topic: 'single', partition: 0, batches }];
      return (await greedy.call(logService.Produce, { partitions })).throttleMs;
    };
    // The burst covers four batches of a quarter second each. Another two seconds' worth overdraws the quota, so the next call waits.
    for (let sent = 0; sent < 4; sent++) await produce();
    const throttleMs = await produce(batchOf(['x'.repeat(128 * 1024)]));
    expect(throttleMs).to.be.within(100, 2_100);
    const startedMs = performance.now();
    await produce();
    expect(performance.now() - startedMs).to.be.at.least(100);
  });

  it('count headers towards producer_byte_rate', async () => {
    await limit('heads', 'producer_byte_rate', 64 * 1024);
    const header = { key: 'h', value: Buffer.alloc(16 * 1024) };
    const records = [{ headers: [header, header, header, header, header] }];
    const partitions = [{ topic: 'single', partition: 0, records }];
    const { throttleMs, results } = await caller('heads').call(logService.Produce, { partitions });
    expect(results[0]?.error).to.equal(null);
    // The burst covers one second. The request exceeds it by a quarter of a second.
    expect(throttleMs).to.be.within(100, 1_000);
  });

  it('throttle a consumer', async () => {
    for (let sent = 0; sent < 64; sent++)
      await broker.produce({ topic: 'read', partition: 0, batches: batch });
    await limit('greedy-reader', 'consumer_byte_rate', MIB);
    const read = async (from: TestCaller): Promise<number> => {
      const { path, requestSerialize, responseDeserialize } = logService.FetchStream;
      const stream = from.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      let bytes = 0;
      stream.on('error', () => undefined);
      stream.on('data', (push: { results: { batches: Buffer }[] }) => {
        for (const { batches } of push.results) bytes += batches.length;
      });
      stream.write({
        add: [{ topic: 'read', partition: 0, fetchOffset: 0, positionId: 1, partitionMaxBytes: 128 * 1024 }],
        creditBytes: 100 * MIB,
        maxBytes: 128 * 1024,
      });
      const until = performance.now() + 700;
      while (performance.now() < until && bytes < 64 * batch.length) {
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      stream.cancel();
      return bytes;
    };
    expect(await read(caller('other'))).to.equal(64 * batch.length);
    expect(await read(caller('greedy-reader'))).to.be.within(MIB / 2, 3 * MIB);
    const fetch = { maxBytes: MIB, partitions: [{ topic: 'read', partition: 0, fetchOffset: 0 }] };
    const greedy = caller('greedy-reader');
    expect((await greedy.call(logService.Fetch, fetch)).throttleMs).to.be.greaterThan(0);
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

  it('reject topic changes above controller_mutation_rate', async () => {
    await limit('greedy-changer', 'controller_mutation_rate', 1);
    const greedy = caller('greedy-changer');
    const create = async (name: string, partitionCount: number): Promise<string | undefined> => {
      const { results } = await greedy.call(adminService.CreateTopics, {
        topics: [{ name, partitionCount }],
      });
      expect(results[0]!.name).to.equal(name);
      return results[0]!.error?.name;
    };
    expect(await create('a', 10)).to.equal(undefined);
    expect(await create('b', 10)).to.equal(undefined);
    expect(await create('c', 1)).to.equal('THROTTLING_QUOTA_EXCEEDED');
    const { results } = await greedy.call(adminService.DeleteTopics, { topics: [{ name: 'a' }] });
    expect(results[0]!.error?.name).to.equal('THROTTLING_QUOTA_EXCEEDED');
    expect((await broker.createTopic('d')).error).to.equal(null);
  });

  it('apply to automatically created topics', async () => {
    await limit('greedy-asker-of-topics', 'controller_mutation_rate', 1);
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
