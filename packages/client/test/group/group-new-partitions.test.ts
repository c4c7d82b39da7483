// Partitions that are created while a group is reading are read from their start, even with
// auto.offset.reset=latest, regardless of which member gets them and when. Earlier records stay unread.
import { expect } from 'chai';
import { NewPartitionTracker } from '../../src/group/new-partition-tracker.ts';
import { Subscription } from '../../src/group/subscription.ts';
import { batchOf } from '../batches.ts';
import { quiet } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario, valuesOf, type Member } from './group-scenario.ts';

/** With the consumer protocol, the coordinator detects new topics (see the tests of `group`). */
const latest = { 'auto.offset.reset': 'latest', 'group.protocol': 'classic' };

const topic = (name: string, count: number, id = name) => ({
  name,
  id,
  partitions: Array.from({ length: count }, (_, partition) => ({
    partition,
    leaderId: 1,
    leaderEpoch: 0,
    replicas: [1],
    inSyncReplicas: [1],
  })),
});

describe('a group with auto.offset.reset=latest @extended', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  beforeEach(async () => {
    fixture = await startFixture();
    scenario = new GroupScenario(fixture, 2);
    for (const partition of [0, 1]) scenario.place(partition, 'old', 'older');
  });
  afterEach(() => fixture.stop());

  const begin = async (member: Member, wanted: readonly string[] | RegExp = ['orders']): Promise<void> => {
    member.subscribe(wanted);
    await scenario.settles(member);
    for (const at of member.assignment) await member.position(at);
    await member.commit();
  };
  const write = (topic: string, partition: number, ...values: string[]): void => {
    fixture.cluster.partition(topic, partition).place(batchOf(values));
    fixture.cluster.pumpAll();
  };
  const values = async (member: Member, count: number) => valuesOf(await scenario.read(member, count)).sort();

  for (const strategy of ['range', 'cooperative-sticky']) {
    it(`reads a new partition from the start (${strategy})`, async () => {
      const one = scenario.member({ ...latest, 'partition.assignment.strategy': strategy });
      await begin(one);
      fixture.cluster.topic('orders').grow(3);
      write('orders', 2, ...numbered(3));
      fixture.cluster.announce();
      expect(await values(one, 3)).to.deep.equal(numbered(3));
    });
  }

  it('reads a new partition from the start even if all members restarted before they learned about it', async () => {
    const one = scenario.member(latest);
    await begin(one);
    fixture.cluster.topic('orders').grow(3);
    write('orders', 2, 'a');
    await one.close();
    write('orders', 0, 'b');
    const two = scenario.member(latest);
    two.subscribe(['orders']);
    expect(await values(two, 2)).to.deep.equal(['a', 'b']);
  });

  it('reads a new partition from the start if its first member leaves without a commit', async () => {
    const one = scenario.member({ ...latest, 'enable.auto.commit': false });
    await begin(one);
    fixture.cluster.topic('orders').grow(3);
    write('orders', 2, 'a');
    fixture.cluster.announce();
    expect(await values(one, 1)).to.deep.equal(['a']);
    await one.close();
    const two = scenario.member(latest);
    two.subscribe(['orders']);
    expect(await values(two, 1)).to.deep.equal(['a']);
  });

  it('reads a new topic that matches its pattern from the start', async () => {
    const one = scenario.member(latest);
    await begin(one, /^orders/);
    fixture.cluster.addTopic('orders-new', 1);
    write('orders-new', 0, ...numbered(3));
    fixture.cluster.announce();
    expect(await values(one, 3)).to.deep.equal(numbered(3));
  });

  it('reads a recreated topic from the start, with the same number of partitions or fewer', async () => {
    const one = scenario.member(latest);
    await begin(one);
    fixture.cluster.remakeTopic('orders');
    write('orders', 1, ...numbered(3));
    fixture.cluster.announce();
    expect(await values(one, 3)).to.deep.equal(numbered(3));
    fixture.cluster.topics.delete('orders');
    fixture.cluster.announce();
    await scenario.pass(3000);
    fixture.coordinator.topicDeleted('orders');
    fixture.cluster.addTopic('another');
    fixture.cluster.addTopic('orders', 1);
    write('orders', 0, ...numbered(3, 'w'));
    fixture.cluster.announce();
    expect(await values(one, 3)).to.deep.equal(numbered(3, 'w'));
  });

  for (const [who, instance] of [
    ['all members', {}],
    ['a static member', { 'group.instance.id': 'one' }],
  ] as const) {
    it(`reads a topic from the start that is recreated while ${who} restarted`, async () => {
      const one = scenario.member({ ...latest, ...instance });
      await begin(one);
      await one.close();
      const { id } = fixture.cluster.topic('orders');
      fixture.cluster.remakeTopic('orders');
      fixture.coordinator.topicDeleted('orders', id);
      write('orders', 0, 'a');
      write('orders', 1, 'b');
      const two = scenario.member({ ...latest, ...instance });
      two.subscribe(['orders']);
      expect(await values(two, 2)).to.deep.equal(['a', 'b']);
    });
  }

  it('reads a topic from the start that does not exist when its partitions are assigned', async () => {
    const one = scenario.member({ ...latest, 'partition.assignment.strategy': 'cooperative-sticky' });
    const { cluster, coordinator } = fixture;
    const old = cluster.topic('orders');
    coordinator.onRequest = ({ method }) => {
      if (method === 'SyncGroup' && cluster.topics.get('orders') === old) {
        cluster.topics.delete('orders');
        cluster.announce();
        // The member learns about the deletion before it retries.
        return 'COORDINATOR_LOAD_IN_PROGRESS';
      }
      if (method === 'FetchOffsets' && !cluster.topics.has('orders')) {
        cluster.addTopic('another');
        cluster.addTopic('orders', 2);
        write('orders', 0, ...numbered(3));
        cluster.announce();
      }
      return undefined;
    };
    one.subscribe(['orders']);
    expect(await values(one, 3)).to.deep.equal(numbered(3));
  });

  describe('before its first assignment', () => {
    beforeEach(async () => {
      await fixture.stop();
      fixture = await startFixture(1, { initialRebalanceDelayMs: 3000 });
      scenario = new GroupScenario(fixture, 2);
    });

    for (const [what, change] of [
      ['created', () => fixture.cluster.addTopic('later', 2)],
      ['created again', () => fixture.cluster.remakeTopic('orders')],
    ] as const) {
      it(`reads a topic from the start that is ${what} in the meantime`, async () => {
        // The clock jumps over the retries, so the topic would count as missing.
        const one = scenario.member({ ...latest, 'unknown.topic.timeout.ms': '-1' });
        one.subscribe([what === 'created' ? 'later' : 'orders']);
        await quiet();
        const { name } = change();
        write(name, 1, ...numbered(3));
        fixture.cluster.announce();
        await scenario.settles(one);
        expect(await values(one, 3)).to.deep.equal(numbered(3));
      });
    }
  });

  for (const when of ['after', 'before'] as const) {
    it(`reads a recreated topic from the start if its new owner gets the old offset ${when} the new metadata`, async () => {
      // The first member ID gets the partition. This member joins late and last looked for the topic before
      // it existed.
      const owner = scenario.member({ ...latest, 'client.id': 'a' });
      let mayJoin = false;
      let mayFetch = when === 'before';
      fixture.coordinator.onRequest = ({ method, request }) => {
        const isOwner = (request as { readonly clientId?: string }).clientId === 'a';
        if (method === 'JoinGroup' && isOwner && !mayJoin) return 'COORDINATOR_LOAD_IN_PROGRESS';
        if (method !== 'FetchOffsets' || !mayJoin) return undefined;
        if (fixture.cluster.topic('later') === old) {
          fixture.cluster.remakeTopic('later');
          write('later', 0, ...numbered(3));
          if (!mayFetch)
            void owner.endOffsets([{ topic: 'later', partition: 0 }]).then(() => (mayFetch = true));
        }
        return mayFetch ? undefined : 'COORDINATOR_LOAD_IN_PROGRESS';
      };
      owner.subscribe(['later']);
      const reported = rejection(owner.poll({ timeoutMs: 100_000 }));
      await scenario.pass(3000);
      expect((await reported).message).to.contain('topic "later" does not exist');

      const old = fixture.cluster.addTopic('later');
      write('later', 0, 'old', 'older');
      const leader = scenario.member({ 'client.id': 'b', 'group.protocol': 'classic' });
      leader.subscribe(['later']);
      await values(leader, 2);
      await leader.commit();
      mayJoin = true;
      const last = leader.poll({ timeoutMs: 8000 });
      await scenario.pass(9000);
      expect(await last).to.deep.equal([]);
      expect(await values(owner, 3)).to.deep.equal(numbered(3));
    });
  }

  it('reads a topic from the start that is recreated while the group looks for its first position', async () => {
    const old = fixture.cluster.topic('orders');
    fixture.cluster.onListOffset = () => {
      if (fixture.cluster.topic('orders') !== old) return;
      fixture.cluster.remakeTopic('orders');
      for (const partition of [0, 1]) write('orders', partition, `new ${partition}`);
      fixture.cluster.announce();
    };
    const one = scenario.member(latest);
    one.subscribe(['orders']);
    expect(await values(one, 2)).to.deep.equal(['new 0', 'new 1']);
  });

  for (const strategy of ['range', 'cooperative-sticky']) {
    describe(`with members of both protocols (${strategy})`, () => {
      const classic = { ...latest, 'partition.assignment.strategy': strategy };
      const consumer = { ...latest, 'group.protocol': 'consumer' };
      let other: Member;
      beforeEach(async () => {
        // This member makes the coordinator assign the partitions, and gets none of `orders`.
        fixture.cluster.addTopic('other', 1);
        other = scenario.member(consumer);
        other.subscribe(['other']);
        await scenario.pass(6000);
      });

      it('reads a new partition from the start in a classic member', async () => {
        const one = scenario.member(classic);
        one.subscribe(['orders']);
        await scenario.pass(9000);
        fixture.cluster.topic('orders').grow(3);
        write('orders', 2, 'a');
        fixture.cluster.announce();
        await scenario.pass(9000);
        expect(other.assignment).to.have.length(1);
        expect(await one.position({ topic: 'orders', partition: 0 })).to.equal(2);
        expect(await one.position({ topic: 'orders', partition: 2 })).to.equal(0);
      });

      it('reads a partition from the start that was added before a classic member restarted', async () => {
        const one = scenario.member(classic);
        one.subscribe(['orders']);
        await scenario.pass(9000);
        await one.close();
        fixture.cluster.topic('orders').grow(3);
        write('orders', 2, 'a');
        fixture.cluster.announce();
        const two = scenario.member(classic);
        two.subscribe(['orders']);
        await scenario.pass(9000);
        expect(await two.position({ topic: 'orders', partition: 2 })).to.equal(0);
      });
    });
  }

  it('reads a new partition from the start if its metadata arrives while the member compares offsets', async () => {
    let count = 2;
    const orders = () => topic('orders', count);
    const stop = () => undefined;
    const subscription = new Subscription({
      wanted: ['orders'],
      clock: fixture.clock,
      timeoutMs: 1000,
      onRefused: () => undefined,
      onChange: () => undefined,
      directory: {
        topics: [],
        topic: orders,
        topicError: () => undefined,
        track: () => false,
        keepTopics: () => stop,
        onChange: () => stop,
        watchTopics: () => stop,
        refreshed: () => Promise.resolve(),
      },
      committed: () => {
        count = 3;
        return Promise.resolve(new Map());
      },
    });
    const assigned = await subscription.markNew([1, 2].map((partition) => ({ topic: 'orders', partition })));
    expect(assigned.map(({ isNew }) => isNew)).to.deep.equal([undefined, true]);
  });

  it('skips existing records even if several members start at once', async () => {
    const members = [scenario.member(latest), scenario.member(latest)];
    for (const member of members) member.subscribe(['orders']);
    await scenario.settles(...members);
    for (const member of members) for (const at of member.assignment) await member.position(at);
    for (const partition of [0, 1]) write('orders', partition, `new ${partition}`);
    for (const member of members) {
      expect(await values(member, 1)).to.deep.equal([`new ${member.assignment[0]!.partition}`]);
    }
  });
});

describe('NewPartitionTracker', () => {
  it('returns partitions that were created after the leader subscribed', async () => {
    const newPartitions = new NewPartitionTracker(undefined);
    newPartitions.see([topic('a', 1)]);
    const names = ['a', 'b', 'c'];
    expect([...(await newPartitions.among(names, [topic('a', 2), topic('b', 1)]))]).to.deep.equal(['a-1']);
    const later = await newPartitions.among(names, [topic('a', 2), topic('b', 1, 'another'), topic('c', 1)]);
    expect([...later]).to.deep.equal(['a-1', 'b-0', 'c-0']);
  });

  it('returns all partitions of topics that did not exist when the pattern was first evaluated', async () => {
    const newPartitions = new NewPartitionTracker(undefined);
    newPartitions.see([topic('a', 1)], true);
    newPartitions.see([topic('a', 1), topic('b', 1)], true);
    const found = [topic('a', 1), topic('b', 1)];
    expect([...(await newPartitions.among(['a', 'b'], found))]).to.deep.equal(['b-0']);
  });

  it('returns partitions without an offset in topics with other offsets when a member first becomes leader', async () => {
    let requested = 0;
    const newPartitions = new NewPartitionTracker((partitions) => {
      requested += 1;
      expect(partitions).to.have.length(5);
      return Promise.resolve(new Map([['a-0', {}]]));
    });
    const found = [topic('a', 3), topic('b', 2)];
    expect([...(await newPartitions.among(['a', 'b'], found))]).to.deep.equal(['a-1', 'a-2']);
    await newPartitions.among(['a', 'b'], found);
    expect(requested).to.equal(1);
  });
});
