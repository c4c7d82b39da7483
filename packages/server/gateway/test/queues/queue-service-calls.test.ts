// The calls of QueueService that wait: they end with their callers, and show that they are alive.
import { expect } from 'chai';
import { queueService } from '@tidemark/grpc';
import type { NewJob } from '@tidemark/messages';
import { ClientFixture, range } from '@tidemark/simulation/fixtures';

const LONG = { timeoutMs: 60_000 };
const SERVER = { hasDefaultTimeouts: true };

async function fullQueue(fixture: ClientFixture) {
  const connection = fixture.process('gateway-caller').options.transport!(fixture.network.addresses[0]!);
  await fixture.admin.queues.create('jobs', { partitions: 1, maxBacklog: { jobs: 1 } });
  await connection.unary(queueService.AddJobs, { queue: 'jobs', jobs: [{ id: 'first' }] }, LONG);
  await fixture.pause(500);
  return connection;
}

describe('a call of QueueService', () => {
  it('adds no jobs after its cancellation or its deadline', () =>
    ClientFixture.run(async (fixture) => {
      const connection = await fullQueue(fixture);
      const stop = new AbortController();
      const cancelled = { ...LONG, signal: stop.signal };
      const add = (id: string, options: typeof LONG) =>
        connection.unary(queueService.AddJobs, { queue: 'jobs', jobs: [{ id }] }, options).catch(String);
      const jobs = ['parent', 'child'].map((id) => ({ queue: 'jobs', job: { id } }));
      void connection.unary(queueService.AddFlow, { jobs }, cancelled).catch(String);
      void add('cancelled', cancelled);
      await fixture.pause(100);
      const patient = add('patient', LONG);
      // Calls within 20 ms of each other can share a batch, which is dropped only as a whole.
      await fixture.pause(100);
      await add('late', { timeoutMs: 1_000 });
      stop.abort();
      await fixture.pause(50);
      await fixture.admin.queues.alter('jobs', { maxBacklog: null });
      await patient;
      await fixture.pause(1_500);
      expect((await fixture.admin.queues.listJobs('jobs', 'waiting')).map(({ id }) => id)).to.deep.equal([
        'first',
        'patient',
      ]);
    }));

  it('fails only the jobs that are invalid, too large or beyond the limit of the queue @extended', () =>
    ClientFixture.run(async (fixture) => {
      const connection = await fullQueue(fixture);
      await fixture.configureTopic('jobs', { 'max.message.bytes': '700' });
      await fixture.admin.queues.alter('jobs', { maxBacklog: { jobs: 4 } });
      const add = async (given: NewJob[]) => {
        const jobs = given.map((job, at) => ({ ...job, retryId: `${given.length}-${at}` }));
        const { results } = await connection.unary(queueService.AddJobs, { queue: 'jobs', jobs }, LONG);
        return results.map(({ error }) => error?.name ?? 'added');
      };
      const startMs = fixture.nowMs;
      const mixed = await add([{}, { priority: 10 }, { data: new Uint8Array(800) }, {}]);
      expect(mixed).to.deep.equal(['added', 'INVALID_REQUEST', 'MESSAGE_TOO_LARGE', 'added']);
      expect(fixture.nowMs - startMs).to.be.below(1_000);
      expect(await add([{}, {}])).to.deep.equal(['added', 'THROTTLING_QUOTA_EXCEEDED']);
    }, SERVER));

  it('confirms the jobs of other partitions if a leader does not respond @extended', () =>
    ClientFixture.run(async (fixture) => {
      const [own, other] = fixture.network.addresses;
      const connection = fixture.process('gateway-caller').options.transport!(own!);
      await fixture.admin.queues.create('jobs', { partitions: 3 });
      await fixture.pause(500);
      fixture.network.cutForwarding(own!, other!);
      const jobs = range(12).map((at) => ({ retryId: `${at}` }));
      const { results } = await connection.unary(queueService.AddJobs, { queue: 'jobs', jobs }, LONG);
      expect([...new Set(results.map(({ error }) => error?.retriable ?? 'added'))]).to.have.members([
        'added',
        true,
      ]);
    }, SERVER));

  it('names its own time limit when it gives up @extended', () =>
    ClientFixture.run(async (fixture) => {
      const connection = await fullQueue(fixture);
      const added = connection.unary(queueService.AddJobs, { queue: 'jobs', jobs: [{}] }, LONG);
      expect(await added.catch(String)).to.contain('within the 30000 ms');
    }, SERVER));

  it('sends heartbeats while it waits for a job, and reports a cancellation as its end', () =>
    ClientFixture.run(async (fixture) => {
      const stream = (await fullQueue(fixture)).stream(queueService.WaitForJob);
      const seen: unknown[] = [];
      stream.on('data', ({ kind, ended }) => void seen.push(ended?.type ?? kind));
      stream.on('end', () => void seen.push('OK'));
      stream.write({ queue: 'jobs', id: 'first', liveness: { heartbeatIntervalMs: 500 } });
      await fixture.pause(700);
      await fixture.admin.queues.cancelJob('jobs', 'first');
      await fixture.until(() => seen.includes('OK'));
      expect([...new Set(seen)]).to.deep.equal(['heartbeat', 'QUEUE_JOB_EVENT_TYPE_CANCELLED', 'OK']);
    }));
});
