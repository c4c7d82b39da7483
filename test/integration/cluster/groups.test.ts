// Consumer groups in a cluster of three processes, with raw requests. The coordinator is killed, and the
// members continue with another broker and their committed offsets.
import { expect } from 'chai';
import { Consumer } from '@tidemark/client';
import { groupService } from '@tidemark/grpc';
import { committed, ScenarioMember, type Call } from '../../../packages/server/broker/test/group-scenario.ts';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';

const GROUP = 'payments';
const TOPIC = 'orders';
const SESSION_MS = 120_000;

/** Errors after which a client retries or looks up the coordinator again. */
const RETRIABLE: ReadonlySet<string> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
]);

describe('consumer groups in a cluster @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: { ...ONLY_KILLS_FAIL_OVER, 'group.initial.rebalance.delay.ms': '100' },
    });
    await cluster.admin().topics.create({ name: TOPIC, partitions: 4, replicationFactor: 3 });
  });
  after(() => cluster.dispose());

  const callTo =
    (node: ClusterNode): Call =>
    (method, request) =>
      node.call(method, request, SESSION_MS);

  /** The coordinator according to the running nodes, once it accepts requests. */
  function coordinator(...except: readonly ClusterNode[]): Promise<ClusterNode> {
    return eventually(`the coordinator of ${GROUP}`, async () => {
      const requested = cluster.nodes.find((node) => !except.includes(node))!;
      const { coordinators } = await callTo(requested)(groupService.FindCoordinator, { groupIds: [GROUP] });
      const [found] = coordinators;
      if (found!.error !== null || except.some(({ id }) => id === found!.nodeId)) return undefined;
      const node = cluster.node(found!.nodeId);
      expect(`${found!.host}:${found!.port}`).to.equal(node.address);
      return typeof (await committed(callTo(node), GROUP)) === 'string' ? undefined : node;
    });
  }

  it('read new topics and partitions well before metadata.max.age.ms', async () => {
    const members = [1, 2].map(
      () =>
        new Consumer({
          brokers: cluster.addresses(),
          groupId: 'followers',
          config: {
            'group.protocol': 'classic',
            'partition.assignment.strategy': 'cooperative-sticky',
            'heartbeat.interval.ms': 200,
            'metadata.max.age.ms': 600_000,
          },
        }),
    );
    const owned = (): number => members.reduce((sum, { assignment: { length } }) => sum + length, 0);
    const settled = (count: number): Promise<true> =>
      eventually(`${count} partitions read`, () => (owned() === count ? true : undefined));
    try {
      for (const member of members) member.subscribe(/^followed/);
      await cluster.admin().topics.create({ name: 'followed-1', partitions: 2, replicationFactor: 3 });
      await settled(2);
      await cluster.admin().topics.create({ name: 'followed-2', partitions: 3, replicationFactor: 3 });
      await settled(5);
      await cluster.admin().topics.createPartitions({ name: 'followed-2', totalCount: 6 });
      await settled(8);
      expect(members.map(({ assignment: { length } }) => length)).to.deep.equal([4, 4]);
      await cluster.admin().topics.delete('followed-1');
      await settled(6);
    } finally {
      await Promise.all(members.map((member) => member.close()));
    }
  });

  it('continue with another coordinator and their committed offsets after the first one is killed', async () => {
    const first = await coordinator();
    const members = [1, 2].map(() => new ScenarioMember(callTo(first), GROUP, [TOPIC]));
    const [one, two] = members as [ScenarioMember, ScenarioMember];
    const joined = await Promise.all(members.map((member) => member.join({ sessionTimeoutMs: SESSION_MS })));
    expect(joined.map(({ error }) => error)).to.deep.equal([null, null]);
    expect(joined.map(({ generationId }) => generationId)).to.deep.equal([1, 1]);
    const leader = members.find(({ memberId }) => memberId === joined[0]!.leader)!;
    const plan = { [one.memberId]: [0, 1], [two.memberId]: [2, 3] };
    const synced = await Promise.all(
      members.map((member) => (member === leader ? member.sync(TOPIC, plan) : member.sync())),
    );
    expect(synced.map(({ error }) => error)).to.deep.equal([null, null]);

    // Commit continuously during the kill. Only acknowledged commits count.
    const acknowledged = new Map<string, number>();
    let offset = 0;
    const commit = async (member: ScenarioMember, partition: number): Promise<void> => {
      offset += 1;
      const requested = offset;
      const { error, results } = await member.commit({ topic: TOPIC, partition, offset: requested });
      if (error === null && results[0]!.error === null) acknowledged.set(`${TOPIC}-${partition}`, requested);
    };
    for (let round = 0; round < 50; round++) {
      await commit(one, 0);
      await commit(two, 2);
    }
    const last = Promise.allSettled(
      [1, 3].map((partition) => commit(partition === 1 ? one : two, partition)),
    );
    await first.server.kill();
    await last;
    const killedMs = performance.now();

    const second = await coordinator(first);
    const tookMs = performance.now() - killedMs;
    process.stdout.write(`      another broker coordinates ${Math.round(tookMs)} ms after the kill\n`);
    expect(second.id).to.not.equal(first.id);
    const found = (await committed(callTo(second), GROUP)) as Readonly<Record<string, number>>;
    for (const [place, at] of acknowledged) expect(found[place], place).to.equal(at);

    // The generation has not changed, so members need not join again.
    for (const member of members) {
      member.call = callTo(second);
      expect((await member.heartbeat()).error).to.equal(null);
    }
    expect((await one.commit({ topic: TOPIC, partition: 0, offset: 1_000 })).results[0]!.error).to.equal(
      null,
    );
    const { groups } = await callTo(second)(groupService.DescribeGroups, { groupIds: [GROUP] });
    expect(groups[0]).to.deep.include({ state: 'Stable', generationId: 1 });
    // The restarted node no longer coordinates this group and must say so.
    await first.start();
    const reported = await eventually('a response from the previous coordinator', async () => {
      const { error } = await callTo(first)(groupService.Heartbeat, { groupId: GROUP, memberId: 'x' });
      return error !== null && RETRIABLE.has(error.name) ? error.name : undefined;
    });
    expect(reported).to.equal('NOT_COORDINATOR');
    // After one member has left, the other gets all partitions in the next generation.
    await callTo(second)(groupService.LeaveGroup, { groupId: GROUP, members: [{ memberId: two.memberId }] });
    expect((await one.heartbeat()).error?.name).to.equal('REBALANCE_IN_PROGRESS');
    const alone = await one.join({ sessionTimeoutMs: SESSION_MS });
    expect(alone).to.deep.include({ error: null, generationId: 2, leader: one.memberId });
    expect((await one.sync(TOPIC, { [one.memberId]: [0, 1, 2, 3] })).error).to.equal(null);
  });
});
