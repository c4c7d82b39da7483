// Limits the round trips of the operations on queues and transactions. Disks and jitter add about a tenth.
import { expect } from 'chai';
import { queueService, recordService } from '@tidemark/grpc';
import {
  application,
  atDistance,
  range,
  ROUND_TRIP_MS,
  roundTrips,
  stub,
} from '../fixtures/distant-cluster.ts';

const CALL = { timeoutMs: 60_000 };

describe('the round trips of queues and transactions @extended', () => {
  it(
    'do not grow with the callers that add jobs',
    atDistance(async (fixture) => {
      const queue = application(fixture, 'adder').queue('jobs');
      const connection = stub(fixture);
      let id = 0;
      const addJobs = () => connection.unary(queueService.AddJobs, { queue: 'jobs', jobs: [{}] }, CALL);
      for (const callers of [1, 30]) {
        expect(await roundTrips(fixture, () => queue.add(1), callers), 'add').to.be.below(2.5);
        expect(
          await roundTrips(fixture, () => queue.add(1, { id: `job-${id++}` }), callers),
          'with an ID',
        ).to.be.below(2.5);
        expect(await roundTrips(fixture, addJobs, callers), 'AddJobs').to.be.below(5);
      }
    }),
  );

  it(
    'are limited for results and flows',
    atDistance(async (fixture) => {
      const tidemark = application(fixture, 'caller');
      const queue = tidemark.queue('jobs');
      application(fixture, 'worker')
        .queue('jobs')
        .process(() => 'done', { concurrency: 10 });
      const addAndWait = async () => queue.wait((await queue.add(1)).id);
      const addFlow = () =>
        tidemark.addFlow({ queue: 'jobs', data: 1, children: [{ queue: 'jobs', data: 2 }] });
      for (const callers of [1, 10]) {
        expect(await roundTrips(fixture, () => queue.request(1), callers), 'request').to.be.below(8);
        expect(await roundTrips(fixture, addAndWait, callers), 'wait').to.be.below(8);
      }
      expect(await roundTrips(fixture, addFlow, 4), 'addFlow').to.be.below(18);
    }),
  );

  it(
    'do not grow with the callers of transaction()',
    atDistance(async (fixture) => {
      const tidemark = application(fixture, 'caller');
      const queue = tidemark.queue('jobs');
      const commit = () => tidemark.transaction((transaction) => queue.add(1, { transaction }));
      for (const callers of [1, 10, 50])
        expect(await roundTrips(fixture, commit, callers), 'transaction').to.be.below(9);
    }),
  );

  it(
    'are limited for a job with a transaction',
    atDistance(async (fixture) => {
      const tidemark = application(fixture, 'worker');
      const [queue, next] = [tidemark.queue('jobs'), tidemark.queue('next')];
      await Promise.all([next.add(0), ...range(120).map((at) => queue.add(at))]);
      const startsMs: number[] = [];
      queue.process(
        async ({ transaction }) => {
          startsMs.push(fixture.nowMs);
          await next.add(1, { transaction });
        },
        { concurrency: 10 },
      );
      await fixture.until(() => startsMs.length > 100);
      expect((startsMs[100]! - startsMs[50]!) / 5 / ROUND_TRIP_MS, 'job.transaction').to.be.below(17);
    }),
  );

  it(
    'are limited for CommitTransaction, which does not poll its coordinator',
    atDistance(async (fixture) => {
      let [number, initCount] = [0, 0];
      fixture.network.observers.push({
        arrived: (_broker, path) => void (initCount += Number(path.endsWith('/InitProducerId'))),
      });
      await fixture.admin.topics.create({ name: 'out', partitions: 1 });
      const connection = stub(fixture);
      const commit = (caller: number) => {
        const sequence = { transactionalId: `writer-${caller}`, number: ++number };
        return connection.unary(
          recordService.CommitTransaction,
          { writes: [{ topic: 'out', records: [{}] }], sequence },
          CALL,
        );
      };
      await Promise.all(range(4).map(commit));
      initCount = number;
      for (const callers of [1, 4])
        expect(await roundTrips(fixture, commit, callers), 'CommitTransaction').to.be.below(12);
      expect(initCount).to.equal(number);
    }),
  );

  it(
    'are shared by thousands of records in process()',
    atDistance(async (fixture) => {
      const topic = application(fixture, 'worker').topic('in', { partitions: 1 });
      await Promise.all(range(12_000).map((at) => topic.send(at)));
      const startsMs: number[] = [];
      topic.process('step', () => startsMs.push(fixture.nowMs));
      await fixture.until(() => startsMs.length === 12_000);
      expect((startsMs.at(-1)! - startsMs[0]!) / ROUND_TRIP_MS, 'process').to.be.below(35);
    }),
  );
});
