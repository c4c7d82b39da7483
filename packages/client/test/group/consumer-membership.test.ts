// Members with the consumer protocol (KIP-848), against the state machine of the coordinator.

import { expect } from 'chai';
import { until } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario, partitionsOf, valuesOf } from './group-scenario.ts';

const consumer = { 'group.protocol': 'consumer' };

describe('a consumer that uses the consumer protocol', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  beforeEach(async () => {
    fixture = await startFixture(2);
    scenario = new GroupScenario(fixture);
  });
  afterEach(() => fixture.stop());

  it('shares the partitions with another one, and keeps those that do not move', async () => {
    scenario.place(0, ...numbered(2));
    const [one, two] = [scenario.member(consumer), scenario.member(consumer)];
    one.subscribe(['orders']);
    expect(valuesOf(await scenario.read(one, 2))).to.deep.equal(['v0', 'v1']);
    two.subscribe(['orders']);
    await scenario.settles(one, two);
    expect([partitionsOf(one), partitionsOf(two)]).to.deep.equal([
      [0, 1],
      [2, 3],
    ]);
    expect(one.events.filter(({ type }) => type === 'revoked')).to.deep.equal([
      {
        type: 'revoked',
        partitions: [
          { topic: 'orders', partition: 2 },
          { topic: 'orders', partition: 3 },
        ],
      },
    ]);
    await two.close();
    await scenario.settles(one);
    expect(fixture.coordinator.describe('billing')).to.include({ type: 'consumer', protocol: 'uniform' });
  });

  it('finishes its records before it revokes a partition, and commits them', async () => {
    scenario.place(3, ...numbered(2));
    const [one, two] = [scenario.member(consumer), scenario.member(consumer)];
    one.subscribe(['orders']);
    await scenario.read(one, 2);
    two.subscribe(['orders']);
    await scenario.pass(6_000);
    expect([partitionsOf(one), partitionsOf(two)]).to.deep.equal([[0, 1, 2, 3], []]);
    // The next poll shows that the application has processed the records.
    void one.poll({ timeoutMs: 1_000 });
    await scenario.settles(one, two);
    expect(scenario.committed(3)).to.equal(2);
  });

  it('continues with another coordinator', async () => {
    const one = scenario.member(consumer);
    one.subscribe(['orders']);
    await scenario.settles(one);
    fixture.coordinator.move(2);
    await scenario.pass(60_000);
    expect(partitionsOf(one)).to.deep.equal([0, 1, 2, 3]);
    expect(one.events.some(({ type }) => type === 'lost')).to.equal(false);
  });

  it('joins again when the coordinator has removed it', async () => {
    const one = scenario.member(consumer);
    one.subscribe(['orders']);
    await scenario.settles(one);
    let isSilent = true;
    fixture.coordinator.onRequest = ({ method }) =>
      isSilent && method === 'ConsumerGroupHeartbeat' ? 'lose' : undefined;
    await scenario.pass(90_000);
    expect(fixture.coordinator.describe('billing')?.members).to.deep.equal([]);
    isSilent = false;
    await scenario.settles(one);
    expect(one.events.some(({ type }) => type === 'lost')).to.equal(true);
  });

  it('joins again if the coordinator has removed it while it revokes partitions', async () => {
    scenario.place(3, ...numbered(2));
    const [one, two] = [scenario.member(consumer), scenario.member(consumer)];
    one.subscribe(['orders']);
    await scenario.read(one, 2);
    let rejections = 0;
    fixture.coordinator.onRequest = ({ method }) =>
      method === 'CommitOffsets' && rejections++ === 0 ? 'UNKNOWN_MEMBER_ID' : undefined;
    two.subscribe(['orders']);
    void one.poll({ timeoutMs: 1_000 });
    await scenario.settles(one, two);
    expect(rejections).to.be.above(0);
  });

  it('tries again with backoff while the group cannot change from the classic protocol', async () => {
    scenario.place(0, ...numbered(1));
    const one = scenario.member(consumer);
    const joinedMs: number[] = [];
    fixture.coordinator.onRequest = ({ method }) => {
      if (method !== 'ConsumerGroupHeartbeat' || joinedMs.length === 4) return undefined;
      joinedMs.push(fixture.clock.monotonicMs());
      return 'GROUP_ID_NOT_FOUND';
    };
    one.subscribe(['orders']);
    await scenario.read(one, 1);
    expect(new Set(joinedMs).size).to.equal(4);
    expect(one.events.filter(({ type }) => type === 'retrying')).to.have.length(4);
  });

  it('loses its partitions while the application does not poll', async () => {
    scenario.place(0, ...numbered(1));
    const one = scenario.member({ ...consumer, 'max.poll.interval.ms': 60_000 });
    one.subscribe(['orders']);
    await scenario.read(one, 1);
    await scenario.pass(63_000);
    await until(() => fixture.coordinator.describe('billing')?.members.length === 0);
    void one.poll({ timeoutMs: 100_000 });
    await scenario.settles(one);
  });

  it('keeps the partitions of a static member during a restart', async () => {
    const config = { ...consumer, 'group.instance.id': 'till-1' };
    const [one, other] = [scenario.member(config), scenario.member(consumer)];
    one.subscribe(['orders']);
    other.subscribe(['orders']);
    await scenario.settles(one, other);
    const before = partitionsOf(one);
    await one.close();
    await scenario.pass(6_000);
    expect(partitionsOf(other)).to.have.length(2);
    const again = scenario.member(config);
    again.subscribe(['orders']);
    await scenario.settles(again, other);
    expect(partitionsOf(again)).to.deep.equal(before);
  });

  for (const protocol of ['classic', 'consumer'] as const) {
    it(`gives the partitions of a static member to others if it leaves the group (${protocol})`, async () => {
      const config = { 'group.protocol': protocol };
      const [one, other] = [
        scenario.member({ ...config, 'group.instance.id': 'till-1' }),
        scenario.member(config),
      ];
      one.subscribe(['orders']);
      other.subscribe(['orders']);
      await scenario.settles(one, other);
      await one.close({ leaveGroup: true });
      await scenario.settles(other);
      expect(partitionsOf(other)).to.have.length(4);
    });
  }

  it('reads new topics that match its pattern', async () => {
    const one = scenario.member(consumer);
    one.subscribe(/^(orders|returns)/);
    await scenario.settles(one);
    fixture.cluster.addTopic('returns', 2);
    fixture.cluster.announce();
    await scenario.pass(12_000);
    expect(one.assignment).to.have.length(6);
  });

  it('reports its rack to the coordinator', async () => {
    const one = scenario.member({ ...consumer, 'client.rack': 'eu-1a' });
    one.subscribe(['orders']);
    await scenario.settles(one);
    expect(fixture.coordinator.describe('billing')).to.containSubset({
      members: [{ consumer: { rack: 'eu-1a' } }],
    });
  });

  it('uses the assignor that is configured, and rejects settings of the classic protocol', async () => {
    const one = scenario.member({ ...consumer, 'group.remote.assignor': 'range' });
    one.subscribe(['orders']);
    await scenario.settles(one);
    expect(fixture.coordinator.describe('billing')).to.include({ protocol: 'range' });
    const create = () => Promise.resolve().then(() => scenario.member({ 'session.timeout.ms': 9_000 }));
    expect((await rejection(create())).message).to.match(
      /session.timeout.ms.* has no effect.* set group.protocol=classic/,
    );
  });
});
