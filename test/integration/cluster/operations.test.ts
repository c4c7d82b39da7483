// Typical tasks of a cluster operator: inspect it, send requests to any node, transfer the leadership,
// restart it node by node.
import { expect } from 'chai';
import { adminService, quorumService } from '@tidemark/grpc';
import { eventually } from '../../eventually.ts';
import { Cluster, figures, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const ACTIVE = 'this node is the active controller';
const NOT_ACTIVE = 'this node is no longer the active controller';

describe('cluster operations @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  async function json<T>(...args: readonly string[]): Promise<T> {
    const { code, stdout, stderr } = await cluster.cli([...args, '-o', 'json']);
    expect(code, stderr).to.equal(0);
    return JSON.parse(stdout) as T;
  }

  it('show nodes, voters and health as a table and as JSON', async () => {
    const leader = await cluster.leader();
    const [info, infoTable, health, healthTable, quorum, quorumTable] = await Promise.all([
      json<{ controllerId: number; nodes: readonly object[] }>('cluster', 'info'),
      cluster.cli(['cluster', 'info']),
      json<object>('cluster', 'health'),
      cluster.cli(['cluster', 'health']),
      json<{ leaderId: number; voters: readonly { nodeId: number; lag: number }[] }>('quorum', 'status'),
      cluster.cli(['quorum', 'status', '-o', 'wide']),
    ]);
    expect(info).to.include({ clusterId: 'test-cluster', controllerId: leader.id });
    for (const [at, node] of info.nodes.entries()) {
      expect(node).to.deep.include({
        id: at + 1,
        roles: ['broker', 'controller'],
        membership: 'voter',
        fenced: false,
      });
    }
    expect(infoTable.stdout).to.match(/\nNODE +ROLES +QUORUM +STATE +RACK +ADDRESS\n/);
    for (const { id, address } of cluster.nodes) {
      const row = `${id}${id === leader.id ? '\\*' : ''} +broker,controller +${id === leader.id ? 'leader' : 'voter'} +up +- +${address}`;
      expect(infoTable.stdout).to.match(new RegExp(`\\n${row}\\n`));
    }
    expect(health).to.deep.include({
      healthy: true,
      complete: true,
      nodeId: leader.id,
      controllerId: leader.id,
      reasons: [],
    });
    expect(healthTable).to.include({ code: 0 });
    expect(healthTable.stdout).to.match(
      /^HEALTH +ok\nCONTROLLER +\d\nBROKERS +3 of 3 up\nMOVES +none\nBACKUP +none, .*\n$/,
    );
    expect(quorum.leaderId).to.equal(leader.id);
    expect(quorum.voters.map(({ nodeId }) => nodeId)).to.deep.equal([1, 2, 3]);
    for (const { nodeId, peerAddress } of cluster.nodes.map(({ id, ...node }) => ({ nodeId: id, ...node }))) {
      expect(quorumTable.stdout).to.match(
        new RegExp(`\\n +${nodeId} +(leader|voter) +\\d+ +\\d+ +\\S.* +[\\w-]{22} +\\w+ +${peerAddress}\\n`),
      );
    }
  });

  it('forward changes from any node, and redirect other requests to the leader', async () => {
    const leader = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== leader);
    for (const node of others) {
      const name = `through-${node.id}`;
      const topics = [{ name, partitionCount: 1, replicationFactor: 1 }];
      const { results } = await node.call(adminService.CreateTopics, { topics });
      expect(results[0]!.error).to.equal(null);
      const { error } = await node.call(quorumService.DescribeQuorum, {});
      expect(error).to.deep.include({ name: 'NOT_CONTROLLER' });
      const [host, port] = leader.address.split(':');
      expect(error!.controller).to.deep.include({ leaderId: leader.id, host, port: Number(port) });
      // The client library finds the leader itself.
      expect((await cluster.admin([node.address]).cluster.describeQuorum()).nodeId).to.equal(leader.id);
    }
    const names = others.map(({ id }) => `through-${id}`);
    // After a linearizable read of the quorum's state, each node must know all acknowledged topics.
    for (const node of cluster.nodes) {
      await node.call(adminService.DescribeConfigs, { resources: [] });
      const topics = await cluster.admin([node.address]).topics.describeMany(names);
      for (const { name, error } of topics) expect(error, `${name} on ${node.id}`).to.equal(undefined);
    }
    // A broker with a partition that has no other replica cannot be drained.
    await cluster.admin().topics.deleteMany(names);
  });

  it('transfer the quorum leadership to a given voter or to any other', async () => {
    const tookMs: number[] = [];
    for (const to of [1, 2, 3]) {
      const from = await cluster.leader();
      const { leaderId } = await json<{ leaderId: number }>('quorum', 'transfer', `${to}`);
      expect(leaderId).to.equal(to);
      expect((await cluster.leader()).id).to.equal(to);
      if (from.id === to) continue;
      // Log lines can arrive after the response.
      const lost = await eventually('the old leader has logged', () => from.logged(NOT_ACTIVE).at(-1));
      const won = await eventually('the new leader has logged', () => cluster.node(to).logged(ACTIVE).at(-1));
      tookMs.push(Date.parse(won.time) - Date.parse(lost.time));
    }
    const { leaderId } = await json<{ leaderId: number }>('quorum', 'transfer');
    expect(leaderId).not.to.equal(3);
    const nobody = await cluster.cli(['quorum', 'transfer', '7']);
    expect(nobody.code).not.to.equal(0);
    expect(nobody.stderr).to.match(/7/);
    process.stdout.write(`      ${figures('between two active controllers when one hands over', tookMs)}\n`);
  });

  it('drain and replace a broker, and rebalance leaders and replicas', async () => {
    interface Broker {
      readonly id: number;
      readonly state: string;
      readonly leaderCount: number;
      readonly replicaCount: number;
    }
    const brokers = (): Promise<readonly Broker[]> => json('broker', 'list');
    const admin = cluster.admin();
    const assignments = [0, 1, 2, 3].map(() => [1, 2]);
    await admin.topics.create({ name: 'drained', assignments });
    await cluster.cli(['produce', 'drained', '-p', '0'], 'a\nb\n');
    const replicas = async (): Promise<readonly (readonly number[])[]> =>
      (await admin.topics.describe('drained')).partitions.map((partition) => partition.replicas);

    expect(await cluster.cli(['broker', 'replace', '1', '3'])).to.include({ code: 2 });
    expect((await brokers())[0], 'not confirmed').to.deep.include({ id: 1, state: 'up' });
    expect(await json('broker', 'drain', '1')).to.deep.equal({
      brokerId: 1,
      state: 'drained',
      leaderCount: 0,
    });
    expect((await brokers())[0]).to.deep.include({ id: 1, state: 'drained', leaderCount: 0 });
    const rejected = await cluster.cli(['broker', 'replace', '2', '1', '-y']);
    expect(rejected.code).to.equal(1);
    expect(rejected.stderr).to.include('broker 1 is drained').and.to.include('tidemark broker undrain 1');
    await admin.topics.create({ name: 'after-draining', partitions: 4, replicationFactor: 2 });
    const placed = (await admin.topics.describe('after-draining')).partitions.flatMap(
      (each) => each.replicas,
    );
    expect(placed).not.to.include(1);

    const shown = await cluster.cli(['broker', 'replace', '1', '3', '--dry-run']);
    expect(shown.stdout).to.include('drained:0');
    expect(await replicas()).to.deep.equal(assignments);
    expect(await cluster.cli(['broker', 'replace', '1', '3', '-y', '--throttle', '10MiB'])).to.include({
      code: 0,
    });
    expect(await replicas()).to.deep.equal([0, 1, 2, 3].map(() => [3, 2]));

    await cluster.cli(['broker', 'undrain', '1']);
    expect(await cluster.cli(['partition', 'move', 'drained:0', '--to', '1,2', '-y'])).to.include({
      code: 0,
    });
    expect((await replicas())[0]).to.deep.equal([1, 2]);
    expect(await cluster.cli(['cluster', 'rebalance', '-y'])).to.include({ code: 0 });
    expect(await cluster.cli(['partition', 'elect-leader', '--all'])).to.include({ code: 0 });
    // Broker 1 has one replica. The others have one of each partition, so they can share the rest.
    const [first, second, third] = (await brokers()).map(({ leaderCount }) => leaderCount);
    expect(first).to.be.at.least(1);
    expect(Math.abs(second! - third!)).to.be.at.most(1);
    await admin.topics.deleteMany(['drained', 'after-draining']);
  });

  it('change the replication factor of a queue, and cancel a move, without a file', async () => {
    const admin = cluster.admin();
    await json('queue', 'create', 'grown', '-p', '1', '-r', '1');
    const expectCounts = (expected: string) =>
      eventually(`replica counts of ${expected}`, async () => {
        const topics = await admin.topics.describeMany(['grown', 'grown-dead', 'grown-job-events']);
        return (
          topics.map(({ partitions }) => partitions[0]?.replicas.length).join() === expected || undefined
        );
      });
    await json('topic', 'alter', 'grown', '-r', '3', '--set', 'min.insync.replicas=2', '-y');
    await expectCounts('3,3,3');
    await json('topic', 'alter', 'grown', '-r', '2', '-y');
    await expectCounts('2,2,2');

    // A move to a stopped broker cannot finish.
    const { replicas } = (await admin.topics.describe('grown')).partitions[0]!;
    const target = cluster.nodes.find(({ id }) => !replicas.includes(id))!;
    await target.server.stop();
    await admin.cluster.reassignPartitions([{ topic: 'grown', partition: 0, brokerIds: [1, 2, 3] }]);
    expect(await json('reassign', 'cancel', '--topic', 'grown:1')).to.deep.include({ moves: [] });
    expect(await json('reassign', 'cancel', '--topic', 'grown')).to.nested.include({
      'moves[0].status': 'cancelled',
    });
    await expectCounts('2,2,2');
    await target.start();
    await json('queue', 'delete', 'grown', '-y');
  });

  it('restart nodes one by one: partition leaders and the active controller move before each shutdown', async () => {
    const admin = cluster.admin();
    const stopMs: number[] = [];
    const gapsMs: number[] = [];
    for (const node of cluster.nodes) {
      const others = cluster.nodes.filter((each) => each !== node);
      const name = `rolling-${node.id}`;
      await admin.topics.create({ name, partitions: 12, replicationFactor: 3 });
      const leaders = async (): Promise<readonly number[]> => {
        const topic = await cluster.admin([others[0]!.address]).topics.describe(name);
        return topic.partitions.map(({ leaderId }) => leaderId);
      };
      expect((await leaders()).filter((id) => id === node.id)).to.have.length(4);
      const wasActive = (await cluster.leader()).id === node.id;
      const atMs = Date.now();
      expect(await node.server.stop(), 'exit code').to.equal(0);
      stopMs.push(Date.now() - atMs);
      expect(node.server.stderr)
        .to.include('"msg":"closed"')
        .and.not.include('leadership was not transferred');
      for (const id of await leaders()) expect(id).to.be.oneOf(others.map((each) => each.id));
      if (wasActive) {
        const next = await cluster.leader();
        const lost = node.logged(NOT_ACTIVE).at(-1)!;
        const won = await eventually('the new leader has logged', () => next.logged(ACTIVE).at(-1));
        gapsMs.push(Date.parse(won.time) - Date.parse(lost.time));
      }
      await admin.topics.delete(name);
      await node.start();
      await eventually('all voters and brokers back', async () => {
        const { reasons } = await admin.cluster.health({ timeoutMs: 2_000 });
        return reasons.every(({ what }) => what !== 'unavailable-nodes') || undefined;
      });
    }
    process.stdout.write(`      ${figures('SIGTERM to exit', stopMs)}\n`);
    expect(gapsMs.length).to.be.at.least(1);
    process.stdout.write(`      ${figures('no active controller while one of them stopped', gapsMs)}\n`);
  });
});
