import { expect } from 'chai';
import {
  chooseClusterTime,
  clockVotes,
  wrongClocks,
  type ClusterTime,
  type TimeBasis,
} from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const FAR_MS = 1e9;

describe('the comparison of clocks', () => {
  const agreed: ClusterTime = { basis: 'majority', originMs: 0 };
  const choose = (hosts: readonly number[], nodeCount: number, time?: ClusterTime) =>
    chooseClusterTime(
      hosts.map((hostOriginMs) => ({ hostOriginMs, time })),
      nodeCount,
      -60_000,
    );

  it('counts silent nodes against a majority', () => {
    expect(choose([FAR_MS, FAR_MS, 0], 3, agreed)).to.deep.equal({ basis: 'majority', originMs: FAR_MS });
    expect(choose([FAR_MS, FAR_MS, 0], 5, agreed)).to.deep.equal({ basis: 'earlier', originMs: 0 });
  });

  it('keeps an agreement while most nodes are away, until a clock contradicts it', () => {
    expect(choose([100], 3, agreed)).to.deep.equal(agreed);
    expect(choose([FAR_MS], 3, agreed)).to.deep.equal({ basis: 'earlier', originMs: 0 });
  });

  it('does not build on a guess', () => {
    const guess: ClusterTime = { basis: 'guess', originMs: FAR_MS };
    expect(choose([FAR_MS, -FAR_MS, 0], 3, guess)).to.deep.equal({ basis: 'guess', originMs: 0 });
  });

  it('changes a verdict only with a majority, and not near the limit', () => {
    const stored = new Map([[1 as BrokerId, 'wrong']]);
    const judge = (basis: TimeBasis, ...offsets: number[]) => [
      ...wrongClocks({ basis, offsetsMs: new Map(offsets.map((ms, at) => [at + 1, ms])) }, stored).keys(),
    ];
    expect(judge('majority', 900, -2_100)).to.deep.equal([2]);
    expect(judge('majority', 1_900, 1_900)).to.deep.equal([1]);
    expect(judge('earlier', 0, FAR_MS)).to.deep.equal([1]);
    expect(wrongClocks(undefined, stored)).to.equal(stored);
  });

  it('does not wait for a fenced broker that has neither replicas nor a vote', () => {
    const cluster = TestCluster.withBrokers(5);
    cluster.create({ name: 'orders', assignments: [{ partition: 0, replicas: [1, 2] }] });
    const readings = new Map([[1, { hostOriginMs: 0, time: undefined }]]);
    const hostCount = (...voters: number[]) => clockVotes(cluster.image, voters, readings).hostCount;
    expect(hostCount(1)).to.equal(5);
    for (const id of [2, 3, 4, 5]) cluster.fence(id);
    expect([hostCount(1), hostCount(1, 2, 3)]).to.deep.equal([2, 3]);
  });
});
