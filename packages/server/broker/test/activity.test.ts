import { expect } from 'chai';
import { adminService } from '@tidemark/grpc';
import { SimClock } from '@tidemark/simulation';
import { ActivityRecorder, type ActivitySources } from '../src/metrics/activity-recorder.ts';
import { batchOf, TestBroker } from './harness.ts';

/** Its clients send one record of 100 bytes each millisecond. */
function startRecorder(backlog: ActivitySources['backlog']) {
  const clock = new SimClock();
  const counters = () => {
    const count = clock.monotonicMs();
    return {
      recordsIn: count,
      bytesIn: 100 * count,
      recordsOut: 0,
      bytesOut: 0,
      produceLatencyCounts: [count, 7],
    };
  };
  const recorder = new ActivityRecorder({
    clock,
    counters,
    backlog,
    onError: (cause) => expect.fail(String(cause)),
  });
  recorder.enable();
  return { clock, recorder };
}

describe('the activity of a broker', () => {
  it('is kept for an hour, at times that all brokers share, until it is disabled', async () => {
    const { clock, recorder } = startRecorder(() => Promise.resolve({ consumerLag: 5, waitingJobs: 2 }));
    await clock.advance(3_705_000);
    expect(recorder.samples).to.have.length(360);
    expect(recorder.samples.at(-1)).to.deep.include({
      timestampMs: clock.wallMs() - (clock.wallMs() % 10_000),
      recordsInPerSecond: 1_000,
      bytesInPerSecond: 100_000,
      produceLatencyCounts: [10_000, 0],
      consumerLag: 5,
    });
    recorder.disable();
    await clock.advance(60_000);
    expect(recorder).to.deep.include({ intervalMs: 0, samples: [] });
  });

  it('has no backlog while its measurement hangs, and starts no second one', async () => {
    let started = 0;
    const { clock, recorder } = startRecorder(() => new Promise(() => void (started += 1)));
    await clock.advance(35_000);
    expect(recorder.samples.map(({ waitingJobs }) => waitingJobs)).to.deep.equal([-1, -1, -1]);
    expect(started).to.equal(1);
  });

  it('is not recorded in a cluster without a console', async () => {
    const broker = await TestBroker.start();
    try {
      const batches = batchOf(['tea']);
      await broker.createTopic('orders', 2);
      await broker.produce({ topic: 'orders', partition: 0, batches });
      expect(await broker.call(adminService.DescribeActivity, { includeSize: true })).to.deep.include({
        intervalMs: 0,
        samples: [],
        leaderCount: 2,
        replicaCount: 2,
        sizeBytes: batches.length,
      });
    } finally {
      await broker.stop();
    }
  });
});
