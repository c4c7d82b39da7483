import { expect } from 'chai';
import type { ActivitySample, BrokerActivity } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { clusterActivity } from '../src/cluster/activity.ts';

const broker = (seconds: readonly number[], sample: Partial<ActivitySample> = {}): BrokerActivity => ({
  brokerId: 1,
  leaderCount: 0,
  replicaCount: 0,
  sizeBytes: 0,
  intervalMs: 10_000,
  latencyBoundsMs: [10, 100],
  samples: seconds.map((second) => ({
    timestampMs: 1_000 * second,
    bytesInPerSecond: 0,
    bytesOutPerSecond: 0,
    recordsInPerSecond: 1,
    recordsOutPerSecond: 0,
    produceLatencyCounts: [0, 0, 0],
    consumerLag: 3,
    waitingJobs: 0,
    ...sample,
  })),
});
const activityOf = (...brokers: BrokerActivity[]) => clusterActivity({ brokers, unreachable: [] });

describe('the activity of a cluster', () => {
  it('is partial where a broker has no sample, and has a gap where none has', () => {
    const { series, isPartial } = activityOf(broker([10, 30, 40]), broker([40]));
    expect(series.recordsInPerSecond).to.deep.equal([1, null, 1, 2]);
    expect(isPartial).to.deep.equal([true, true, true, false]);
  });

  it('is partial while a broker does not respond', () => {
    const unreachable = [{ brokerId: 2, error: new TidemarkError('REQUEST_TIMED_OUT') }];
    expect(clusterActivity({ brokers: [broker([10])], unreachable }).isPartial).to.deep.equal([true]);
  });

  it('has no dip at its ends while one broker is a sample ahead', () => {
    expect(activityOf(broker([10, 20, 30]), broker([20, 30, 40])).series.recordsInPerSecond).to.deep.equal([
      2, 2,
    ]);
  });

  it('covers at most an hour, also if a clock is wrong', () => {
    expect(activityOf(broker([10]), broker([1e9])).timestampsMs).to.have.length(360);
  });

  it('has no backlog if a part is unknown, and no latency without requests', () => {
    expect(activityOf(broker([10]), broker([10], { consumerLag: -1 })).series).to.deep.include({
      consumerLag: [null],
      produceP99Ms: [null],
    });
  });

  it('takes percentiles over the requests of all brokers', () => {
    const { series } = activityOf(
      broker([10], { produceLatencyCounts: [98, 0, 0] }),
      broker([10], { produceLatencyCounts: [0, 2, 0] }),
    );
    expect(series).to.deep.include({ produceP50Ms: [5.1], produceP99Ms: [55] });
  });
});
