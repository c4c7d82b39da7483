// The topic's `compression.type` applies to everything that brokers pack for the clients of the public API.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { encodeUtf8 } from '@tidemark/core';
import { queueService, recordService } from '@tidemark/grpc';
import { recordIdStamp } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import {
  callerScenario,
  contextsOf,
  memoryInUse,
  write,
  type ClientFixture,
} from '@tidemark/simulation/fixtures';

/** The simulator's gzip only encodes runs. */
const TEXT = 'x'.repeat(15_000);
const value = encodeUtf8(TEXT);

/** Returns a function that tells by how many bytes the log has grown since its last call. */
function growthOf(fixture: ClientFixture, topic: string): () => Promise<number> {
  let lastBytes = 0;
  return async () => {
    await fixture.pause(1_000);
    const found = contextsOf(fixture)[0]!.replicas!.findPartition({
      topic,
      partition: 0,
    } as never) as Partition;
    const growth = found.localLog.sizeBytes - lastBytes;
    lastBytes += growth;
    return growth;
  };
}

describe('the compression.type of a topic', () => {
  for (const type of ['zstd', 'gzip', 'lz4', 'snappy']) {
    callerScenario(
      `applies ${type} to calls, streams and transactions${type === 'zstd' ? '' : ' @extended'}`,
      async (ann, fixture) => {
        await fixture.configureTopic('in', { 'compression.type': type });
        const [growth, records] = [growthOf(fixture, 'in'), write('in', TEXT)];
        for (const address of fixture.network.addresses) {
          await ann.process.options.transport!(address).unary(recordService.ProduceRecords, records);
          expect(await growth()).to.be.within(1, 2_000);
        }
        const first = ann.open(
          recordService.ProduceRecordStream,
          { start: { topics: ['in'] } },
          { write: records },
        );
        expect(await growth()).to.be.within(1, 2_000);
        const start = {
          topics: ['in'],
          resumeToken: first.responses[0]!.started!.resumeToken,
          resendCount: 1,
        };
        const resumed = ann.open(recordService.ProduceRecordStream, { start }, { write: records });
        expect(await growth()).to.equal(0);
        expect(resumed.responses[1]!.result!.receipts[0]).to.include({ duplicate: true });
        expect(
          await ann.call(recordService.CommitTransaction, {
            writes: [records],
            sequence: { transactionalId: 'w', number: 1 },
          }),
        ).to.equal('OK');
        expect(await growth()).to.be.within(1, 2_000);
        await new Producer(fixture.main.options).send({ topic: 'in', value });
        expect(await growth()).to.be.above(value.length);
        expect(await fixture.values('in')).to.deep.equal(new Array(6).fill(TEXT));
        expect(await ann.produce('in', TEXT.repeat(40))).to.equal('MESSAGE_TOO_LARGE');
        for (const { stream } of [first, resumed]) stream.end();
        await fixture.until(() => memoryInUse(fixture).length === 0);
      },
    );
  }

  callerScenario(
    'keeps record IDs through compaction and a restart',
    async (ann, fixture) => {
      await fixture.configureTopic('in', {
        'compression.type': 'zstd',
        'cleanup.policy': 'compact',
        'segment.ms': '100',
        'min.cleanable.dirty.ratio': '0',
      });
      const growth = growthOf(fixture, 'in');
      const send = (...ids: string[]) =>
        ann.call(recordService.ProduceRecords, {
          topic: 'in',
          records: ids.map((id) => ({ id, key: encodeUtf8('k'), value })),
        });
      for (const ids of [['a'], ['a', 'b'], ['c'], ['d']]) {
        await send(...ids);
        expect(await growth()).to.be.within(1, 2_000);
      }
      await fixture.pause(5_000);
      await fixture.restartBrokers();
      await fixture.until(async () => (await send('a', 'b', 'c', 'd')) === 'OK');
      expect((await fixture.records('in')).map(({ offset }) => offset)).to.deep.equal([0, 2, 3, 4]);
    },
    { hasCleanup: true },
  );

  callerScenario(
    'lets no producer forge a stored ID in a compressed batch @extended',
    async (ann, fixture) => {
      const producer = new Producer({ ...fixture.main.options, config: { 'compression.type': 'gzip' } });
      await ann.produce('in', 'first');
      const { metadata, clock } = contextsOf(fixture)[0]!;
      const stamp = recordIdStamp(metadata.image.topicByName('in')!.id, clock.wallMs());
      await producer.send({ topic: 'in', value, headers: [stamp(encodeUtf8('a'))] });
      await fixture.restartBrokers();
      const request = { topic: 'in', records: [{ id: 'a', value }] };
      await fixture.until(async () => (await ann.call(recordService.ProduceRecords, request)) === 'OK');
      expect(await fixture.values('in')).to.have.length(3);
    },
  );

  callerScenario('applies to jobs, flows and follow-up jobs', async (ann, fixture) => {
    await fixture.admin.queues.create('jobs', { partitions: 1 });
    await fixture.configureTopic('jobs', { 'compression.type': 'zstd' });
    const growth = growthOf(fixture, 'jobs');
    for (const address of fixture.network.addresses) {
      await ann.process.options.transport!(address).unary(queueService.AddJobs, {
        queue: 'jobs',
        jobs: [{ id: 'once', data: value }, { data: value }],
      });
      expect(await growth()).to.be.within(1, 2_000);
    }
    const next = { queue: 'jobs', job: { data: value } };
    expect(await ann.call(queueService.AddFlow, { jobs: [{ queue: 'jobs', job: {} }, next] })).to.equal('OK');
    expect(await growth()).to.be.within(1, 2_000);
    const { stream, responses } = ann.open(queueService.ProcessJobs, { start: { queue: 'jobs', slots: 10 } });
    const jobs = () => responses.flatMap(({ job }) => job ?? []);
    await fixture.until(() => jobs().length === 5);
    stream.write({
      update: { results: [{ deliveryId: jobs()[0]!.deliveryId, completed: { jobs: [next] } }] },
    });
    expect(await growth()).to.be.within(1, 2_000);
    expect(jobs().map(({ data }) => data.length)).to.deep.equal(new Array(6).fill(value.length));
  });
});
