// The calls of QueueService that wait: they end with their callers, and show that they are alive.
import { expect } from 'chai';
import { queueService } from '@tidemark/grpc';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const LONG = { timeoutMs: 60_000 };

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

  it('names its own time limit when it gives up @extended', () =>
    ClientFixture.run(
      async (fixture) => {
        const connection = await fullQueue(fixture);
        const added = connection.unary(queueService.AddJobs, { queue: 'jobs', jobs: [{}] }, LONG);
        expect(await added.catch(String)).to.contain('within the 30000 ms');
      },
      { hasDefaultTimeouts: true },
    ));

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
