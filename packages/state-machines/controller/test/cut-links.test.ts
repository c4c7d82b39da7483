import type { BrokerId, NodeId } from '@tidemark/core';
import { expect } from 'chai';
import { brokersWithCutLinks } from '../src/brokers/cut-links.ts';
import { TestCluster } from './cluster.ts';

const ROUND_MS = 200;
const CUT = { 2: [3], 3: [2] };

/** Node 1 is the active controller. Returns the voters to which it hands over in this time. */
function observe(cluster: TestCluster, forMs: number, reports: Record<number, number[]>): readonly NodeId[] {
  const unreached = new Map(Object.entries(reports).map(([id, ids]) => [Number(id), ids as BrokerId[]]));
  const survey = { self: 1 as NodeId, voters: [1, 2, 3] as NodeId[], unreached, timeoutMs: 1_200 };
  return Array.from({ length: forMs / ROUND_MS }).flatMap(() => {
    cluster.nowMs += ROUND_MS;
    return cluster.sessions.links.observe(survey, cluster.nowMs) ?? [];
  });
}

const impaired = (cluster: TestCluster, ...stored: number[]): readonly number[] => [
  ...brokersWithCutLinks(cluster, new Map(stored.map((id) => [id as BrokerId, '']))).keys(),
];

describe('cut links', () => {
  it('impair both ends after a while, until they have worked for 30 s', () => {
    const cluster = TestCluster.withBrokers(3);
    observe(cluster, 1_800, CUT);
    expect(impaired(cluster)).to.deep.equal([]);
    observe(cluster, 200, CUT);
    observe(cluster, 29_800, {});
    expect(impaired(cluster)).to.deep.equal([2, 3]);
    observe(cluster, 200, {});
    expect(impaired(cluster)).to.deep.equal([]);
  });

  it('add up their outages, without the time in between', () => {
    const cluster = TestCluster.withBrokers(3);
    const counts = [1, 2, 3].map(() => {
      observe(cluster, 1_000, CUT);
      observe(cluster, 10_000, {});
      return impaired(cluster).length;
    });
    expect(counts).to.deep.equal([0, 0, 2]);
  });

  it('must be reported by both ends', () => {
    const cluster = TestCluster.withBrokers(5);
    observe(cluster, 10_000, { 2: [3, 4], 3: [] });
    expect(impaired(cluster)).to.deep.equal([]);
  });

  it('impair only the end that has more of them', () => {
    const cluster = TestCluster.withBrokers(5);
    observe(cluster, 2_000, { 2: [3], 3: [2, 4], 4: [3] });
    expect(impaired(cluster)).to.deep.equal([3]);
  });

  it('stay cut under a new controller until it has seen them work', () => {
    const cluster = TestCluster.withBrokers(3);
    cluster.sessions.reset(cluster.image, cluster.nowMs);
    observe(cluster, 29_800, {});
    expect(impaired(cluster, 2, 3)).to.deep.equal([2, 3]);
    observe(cluster, 200, {});
    expect(impaired(cluster, 2, 3)).to.deep.equal([]);
  });

  it('make the controller hand over to a voter that reaches all brokers, but not again soon', () => {
    const cluster = TestCluster.withBrokers(5);
    expect(observe(cluster, 5_000, { 1: [4], 2: [4], 3: [5] })).to.deep.equal([]);
    expect(observe(cluster, 2_000, { 1: [4], 2: [5], 3: [] })).to.deep.equal([3]);
    expect(impaired(cluster)).to.deep.equal([]);
    cluster.sessions.reset(cluster.image, cluster.nowMs);
    expect(observe(cluster, 20_000, { 1: [4], 3: [] })).to.deep.equal([]);
  });
});
