// A job with a retry ID is stored once, and every attempt on any broker returns the ID of that job.
import { expect } from 'chai';
import { UnrecoverableError } from '@tidemark/client';
import { encodeUtf8 } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import type { NewJob } from '@tidemark/messages';
import { ClientFixture, CommitScenario, failureOf } from '@tidemark/simulation/fixtures';

const queue = 'jobs';
const LONG = { timeoutMs: 20_000 };
const KINDS: NewJob[] = [{}, {}, {}, { key: 'k' }, { priority: 9 }, { delayMs: 300 }, { delayMs: 600_000 }];
const JOBS = KINDS.map((kind, at) => ({ retryId: `retry-${at}`, data: encodeUtf8(`${at}`), ...kind }));

const broker = (fixture: ClientFixture, at: number) =>
  fixture.main.options.transport!(fixture.network.addresses[at]!);

async function add(fixture: ClientFixture, at: number, jobs: NewJob[]): Promise<string[]> {
  const { results } = await broker(fixture, at).unary(queueService.AddJobs, { queue, jobs }, LONG);
  for (const result of results) expect(result).to.include({ error: null, duplicate: false });
  return results.map(({ id }) => id);
}

async function storedIds({ admin }: ClientFixture): Promise<string[]> {
  const lists = [
    await admin.queues.listJobs(queue, 'waiting'),
    await admin.queues.listJobs(queue, 'delayed'),
  ];
  return lists.flat().map(({ id }) => id);
}

function scenario(title: string, body: (fixture: ClientFixture) => Promise<void>): void {
  it(title, () => ClientFixture.run(body, { segmentBytes: 64 * 1024, maxEvents: 1_000_000 }));
}

describe('a job with a retry ID', () => {
  for (const compression of ['producer', 'gzip'])
    scenario(
      `is stored once by concurrent attempts, with compression.type=${compression}`,
      async (fixture) => {
        await fixture.admin.queues.create(queue, { partitions: 3 });
        await fixture.configureTopic(queue, { 'compression.type': compression });
        const attempts = await Promise.all([0, 1, 2].map((at) => add(fixture, at, [...JOBS, ...JOBS])));
        await fixture.pause(1_500);
        const ids = await add(fixture, 0, JOBS);
        for (const attempt of attempts) expect(attempt).to.deep.equal([...ids, ...ids]);
        expect(await storedIds(fixture)).to.have.members(ids);
      },
    );

  scenario('keeps its ID when each broker dies before its response @extended', async (fixture) => {
    await fixture.admin.queues.create(queue, { partitions: 3 });
    const ids = await add(fixture, 0, JOBS);
    const interrupted: string[] = [];
    for (const [at, host] of fixture.hosts.entries()) {
      const [jobs, next] = [[{ retryId: `interrupted-${at}` }], (at + 1) % 3];
      await fixture.pause(3_000);
      const committed = new Promise<void>((resolve) =>
        fixture.onCommitted((topic) => {
          if (topic === queue) resolve();
        }),
      );
      const first = failureOf(add(fixture, at, jobs));
      await committed;
      host.end('kill');
      expect(await first).not.to.equal('no error');
      interrupted.push(...(await add(fixture, next, jobs)));
      expect(await add(fixture, next, JOBS)).to.deep.equal(ids);
      host.start();
    }
    expect(await storedIds(fixture)).to.have.members([...ids, ...interrupted]);
  });

  scenario('can be resent when it is dead, and is not added again when it has ended', async (fixture) => {
    const jobs = new CommitScenario(fixture).tidemark.queue(queue);
    const attempt = async (at: number) => (await add(fixture, at, JOBS.slice(0, 1)))[0]!;
    const id = await attempt(0);
    let runs = 0;
    jobs.process(() => {
      if (++runs === 1) throw new UnrecoverableError('broken');
      return runs;
    });
    await fixture.until(async () => (await jobs.counts()).dead === 1);
    expect(await attempt(1)).to.equal(id);
    expect(await jobs.resend(id)).to.equal(true);
    await fixture.until(() => runs === 2);
    expect(await jobs.wait(await attempt(2))).to.equal(2);
  });

  scenario('is confirmed although its first attempt has filled the queue', async (fixture) => {
    await fixture.admin.queues.create(queue, { partitions: 1, maxBacklog: { jobs: 1 } });
    const ids = await add(fixture, 0, [{ retryId: 'a' }]);
    await fixture.pause(500);
    expect(await add(fixture, 1, [{ retryId: 'a' }])).to.deep.equal(ids);
  });

  scenario('is refused as a child in a flow, or if the retry ID is too long', async (fixture) => {
    expect(await failureOf(add(fixture, 0, [{ retryId: 'a'.repeat(257) }]))).to.contain('retry_id');
    const flow = { jobs: [{}, { retryId: 'a' }].map((job) => ({ queue, job })) };
    expect(await failureOf(broker(fixture, 0).unary(queueService.AddFlow, flow))).to.contain('retry_id');
  });
});
