// Separate controllers and brokers. Brokers follow the metadata without a vote, records are written and read
// while there is no active controller, and a broker returns after a crash with all acknowledged records.
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { adminService, logService, quorumService } from '@tidemark/grpc';
import { eventually } from '../../eventually.ts';
import { Cluster, figures, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';

const ACTIVE = 'this node is the active controller';

describe('three controllers and two separate brokers @extended', () => {
  let cluster: Cluster;
  let controllers: readonly ClusterNode[];
  let brokers: readonly ClusterNode[];
  let admin: Admin;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [
        { id: 101, roles: 'controller' },
        { id: 102, roles: 'controller' },
        { id: 103, roles: 'controller' },
        { id: 1, roles: 'broker' },
        { id: 2, roles: 'broker' },
      ],
      settings: ONLY_KILLS_FAIL_OVER,
    });
    controllers = cluster.nodes.filter(({ roles }) => roles === 'controller');
    brokers = cluster.nodes.filter(({ roles }) => roles === 'broker');
    admin = cluster.admin(brokers.map(({ address }) => address));
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  it('list the controllers as voters and the brokers as observers', async () => {
    const { voters, observers, leaderId } = await eventually('two observers', async () => {
      const quorum = await cluster.quorum();
      return quorum.observers.length === 2 ? quorum : undefined;
    });
    expect(voters.map(({ nodeId }) => nodeId)).to.deep.equal([101, 102, 103]);
    expect(observers.map(({ nodeId }) => nodeId)).to.deep.equal([1, 2]);
    for (const controller of controllers) {
      const own = await controller.quorum();
      expect(own).to.include({ nodeId: controller.id, leaderId });
      expect(own.role).to.equal(controller.id === leaderId ? 'QUORUM_ROLE_LEADER' : 'QUORUM_ROLE_FOLLOWER');
    }
    for (const broker of brokers) {
      expect((await broker.quorum()).role).to.equal('QUORUM_ROLE_OBSERVER');
      // Clients cannot reach the controllers, so the broker forwards the request.
      const reported = await broker.call(quorumService.DescribeQuorum, {});
      expect(reported).to.deep.include({ error: null, nodeId: leaderId, role: 'QUORUM_ROLE_LEADER' });
      expect(reported.observers).not.to.have.length(0);
      expect(reported.observers.every(({ lag }) => lag >= 0)).to.equal(true);
    }
    const { nodes } = await brokers[0]!.cluster();
    expect(nodes.map(({ id, roles }) => [id, ...roles])).to.deep.equal([
      [1, 'NODE_ROLE_BROKER'],
      [2, 'NODE_ROLE_BROKER'],
      [101, 'NODE_ROLE_CONTROLLER'],
      [102, 'NODE_ROLE_CONTROLLER'],
      [103, 'NODE_ROLE_CONTROLLER'],
    ]);
  });

  it('report quorum and cluster health to clients that only know the brokers', async () => {
    const { leaderId } = await cluster.quorum();
    expect(await admin.cluster.describeQuorum()).to.deep.include({
      nodeId: leaderId,
      role: 'leader',
      leaderId,
    });
    expect(await admin.cluster.health()).to.deep.include({ healthy: true, complete: true, nodeId: leaderId });
  });

  it('reject log requests on controllers', async () => {
    const rejected = await controllers[0]!.call(logService.ListOffsets, { partitions: [] }).then(
      () => undefined,
      (error: unknown) => String(error),
    );
    expect(rejected).to.match(/UNIMPLEMENTED|UNSUPPORTED|unimplemented/);
    const { results } = await controllers[0]!.call(adminService.CreateTopics, {
      topics: [{ name: 'by-a-controller', partitionCount: 2, replicationFactor: 2 }],
    });
    expect(results[0]!.error).to.equal(null);
    // The broker learns of the topic a moment later.
    const { partitions } = await eventually('the topic on a broker', () =>
      admin.topics.describe('by-a-controller'),
    );
    for (const { replicas } of partitions) expect([...replicas].sort()).to.deep.equal([1, 2]);
  });

  it('continue to serve records while controllers fail, and create topics after each failover', async () => {
    await admin.topics.create({ name: 'flow', assignments: [[1], [2]] });
    const addresses = brokers.map(({ address }) => address);
    const producer = new Producer({ brokers: addresses });
    const consumer = new Consumer({ brokers: addresses, valueDeserializer: stringDeserializer });
    consumer.assign([0, 1].map((partition) => ({ topic: 'flow', partition, position: 'start' as const })));
    const sent: { readonly value: string; readonly atMs: number }[] = [];
    const read: string[] = [];
    const over = new AbortController();
    let totalCount = Infinity;
    const producing = (async () => {
      for (let n = 0; !over.signal.aborted; n++) {
        await producer.send({ topic: 'flow', partition: n % 2, value: `${n}` });
        sent.push({ value: `${n}`, atMs: Date.now() });
      }
      totalCount = sent.length;
    })();
    const consuming = (async () => {
      while (read.length < totalCount) {
        for (const { value } of await consumer.poll({ timeoutMs: 200 })) read.push(value!);
      }
    })();
    const failoverMs: number[] = [];
    const stallMs: number[] = [];
    for (let round = 0; round < 3; round++) {
      const leader = await cluster.leader();
      await eventually('records that flow', () => sent.length > 10 || undefined);
      // An election can be shorter than one append, so it is held back until records were acknowledged
      // without a controller.
      const others = controllers.filter((each) => each !== leader);
      for (const { server } of others) server.freeze();
      await leader.server.kill();
      const count = sent.length;
      await eventually('records without a controller', () => sent.length > count + 2 || undefined);
      const resumedMs = Date.now();
      for (const { server } of others) server.resume();
      const activeMs = await eventually('the next active controller', () => {
        const lines = others.flatMap((each) => each.logged(ACTIVE));
        return lines.map(({ time }) => Date.parse(time)).find((atMs) => atMs >= resumedMs);
      });
      failoverMs.push(activeMs - resumedMs);
      const during = sent.map(({ atMs }) => atMs).filter((atMs) => atMs >= resumedMs && atMs <= activeMs);
      stallMs.push(longestGap([resumedMs, ...during, activeMs]));
      expect((await admin.topics.create({ name: `after-${round}`, partitions: 4 })).partitionCount).to.equal(
        4,
      );
      await leader.start();
    }
    over.abort();
    await Promise.all([producing, consuming]);
    await producer.close();
    await consumer.close();
    process.stdout.write(`      ${figures('election of the next active controller', failoverMs)}\n`);
    process.stdout.write(
      `      ${figures('longest pause between two acknowledged records meanwhile', stallMs)}\n`,
    );
    for (const partition of [0, 1]) {
      const isPresent = (value: string): boolean => Number(value) % 2 === partition;
      expect(read.filter(isPresent)).to.deep.equal(sent.map(({ value }) => value).filter(isPresent));
    }
  });

  it('recover a broker with all acknowledged records after kill -9', async () => {
    const producer = new Producer({ brokers: [brokers[0]!.address] });
    await admin.topics.create({ name: 'kept', assignments: [[2]] });
    await Promise.all(
      Array.from({ length: 500 }, (_, n) => producer.send({ topic: 'kept', partition: 0, value: `${n}` })),
    );
    await brokers[1]!.server.kill();
    await eventually('partitions without a leader', async () => {
      const { offlinePartitionCount } = await brokers[0]!.cluster();
      return offlinePartitionCount > 0 || undefined;
    });
    await brokers[1]!.start();
    await eventually('a leader everywhere', async () => {
      const { offlinePartitionCount } = await brokers[0]!.cluster();
      return offlinePartitionCount === 0 || undefined;
    });
    const [end] = await admin.topics.listOffsets([{ topic: 'kept', partition: 0, spec: 'end' }]);
    expect(end!.offset).to.equal(500);
    await producer.send({ topic: 'kept', partition: 0, value: '500' });
    await producer.close();
  });
});

function longestGap(times: readonly number[]): number {
  return Math.max(...times.slice(1).map((time, at) => time - times[at]!));
}
