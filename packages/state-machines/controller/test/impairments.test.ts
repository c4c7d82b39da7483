import type { BrokerId } from '@tidemark/core';
import { expect } from 'chai';
import { impairmentChanges, type ImpairmentRule } from '../src/brokers/impairments.ts';
import type { ImpairmentKind } from '../src/image/impairment.ts';
import { TestCluster } from './cluster.ts';

function clusterWith(...assignments: readonly (readonly number[])[]): TestCluster {
  const cluster = TestCluster.withBrokers(3);
  cluster.create({
    name: 'orders',
    assignments: assignments.map((replicas, partition) => ({ partition, replicas: replicas as BrokerId[] })),
  });
  return cluster;
}

function impair(cluster: TestCluster, id: number, ...kinds: readonly ImpairmentKind[]): void {
  const { id: brokerId, epoch: brokerEpoch } = cluster.image.broker(id)!;
  const impairments = kinds.map((kind) => ({ kind, cause: 'the first cause' }));
  cluster.must({ type: 'alterImpairments', brokerId, brokerEpoch, impairments });
}

const handOver = (cluster: TestCluster): number => cluster.must({ type: 'handOverLeaders' }).changed;

describe('impaired brokers', () => {
  it('hand over the partitions that another replica can lead, and stay in sync', () => {
    const cluster = clusterWith([1, 2, 3]);
    cluster.create({ name: 'single', assignments: [{ partition: 0, replicas: [1] }] });
    impair(cluster, 1, 'clock');
    cluster.pass(1, 1, 2, 3);
    expect(cluster.partition('orders')).to.deep.include({ leader: 2, isr: [1, 2, 3] });
    expect(cluster.partition('single').leader).to.equal(1);
  });

  it('keep their partitions if all replicas are equally impaired', () => {
    const cluster = clusterWith([1, 2, 3], [2, 3, 1]);
    for (const id of [1, 2, 3]) impair(cluster, id, 'disk');
    expect(handOver(cluster)).to.equal(0);
  });

  it('hand over to the least impaired replica', () => {
    const cluster = clusterWith([1, 2, 3]);
    impair(cluster, 1, 'disk');
    impair(cluster, 2, 'link', 'clock');
    impair(cluster, 3, 'clock');
    expect([handOver(cluster), handOver(cluster)]).to.deep.equal([1, 0]);
    expect(cluster.partition('orders').leader).to.equal(3);
  });

  it('are elected only if no other replica can lead', () => {
    const cluster = clusterWith([1, 2, 3]);
    impair(cluster, 2, 'clock');
    cluster.fence(1);
    expect(cluster.partition('orders').leader).to.equal(3);
    cluster.fence(3);
    expect(cluster.partition('orders').leader).to.equal(2);
  });

  it('get their partitions back only when the impairment has ended', () => {
    const cluster = clusterWith([1, 2, 3]);
    const balance = () => cluster.must({ type: 'balanceLeaders', brokers: [1 as BrokerId] }).changed;
    impair(cluster, 1, 'link');
    handOver(cluster);
    expect(balance()).to.equal(0);
    expect(cluster.must({ type: 'electLeaders', election: 'preferred' }).partitions).to.deep.equal([]);
    impair(cluster, 1);
    expect(balance()).to.equal(1);
  });

  it('stay impaired through a restart', () => {
    const cluster = clusterWith([1, 2, 3]);
    impair(cluster, 1, 'clock');
    cluster.fence(1);
    cluster.start(1);
    expect(cluster.image.impairments(1 as BrokerId)).to.have.length(1);
  });

  it('are stored when a verdict changes, but not when only its cause does', () => {
    const cluster = clusterWith([1, 2, 3]);
    impair(cluster, 1, 'clock');
    impair(cluster, 2, 'disk');
    const none: ImpairmentRule = () => new Map();
    const clock: ImpairmentRule = () => new Map([1, 3].map((id) => [id as BrokerId, 'another cause']));
    for (const command of impairmentChanges(cluster, {
      clock,
      disk: none,
      link: none,
      crashes: none,
      settings: none,
    }))
      cluster.must(command);
    const causes = cluster.image.brokers().map(({ id }) => cluster.image.impairments(id)[0]?.cause);
    expect(causes).to.deep.equal(['the first cause', undefined, 'another cause']);
    expect(
      impairmentChanges(cluster, { clock, disk: none, link: none, crashes: none, settings: none }),
    ).to.deep.equal([]);
  });

  it('get new partitions on a full disk only if the others are too few', () => {
    const cluster = TestCluster.withBrokers(5);
    for (const id of [1, 2]) impair(cluster, id, 'disk');
    const used = (name: string, replicationFactor: number) => {
      cluster.create({ name, partitionCount: 10, replicationFactor });
      return [...new Set(cluster.image.topicByName(name)!.partitions.flatMap(({ replicas }) => replicas))];
    };
    expect(used('narrow', 3)).to.have.members([3, 4, 5]);
    expect(used('wide', 4)).to.have.length(5);
  });
});
