// Consumer groups over real sockets: the coordinator runs the state machine of `group`, the brokers are
// fakes, and the test controls time.
import { expect } from 'chai';
import { CommitFailed } from '@tidemark/client';
import { batchOf } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario, cooperative, partitionsOf, valuesOf } from './group-scenario.ts';

const classic = { 'group.protocol': 'classic' };

describe('consumer group member', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  beforeEach(async () => {
    fixture = await startFixture(2);
    scenario = new GroupScenario(fixture);
  });
  afterEach(() => fixture.stop());

  it('gets all partitions if it is alone, and starts at the committed offsets', async () => {
    scenario.place(0, 'a', 'b', 'c');
    const first = scenario.member();
    first.subscribe(['orders']);
    expect((await scenario.read(first, 3)).map(({ value }) => value)).to.deep.equal(['a', 'b', 'c']);
    expect(partitionsOf(first)).to.deep.equal([0, 1, 2, 3]);
    await first.commit([{ topic: 'orders', partition: 0, offset: 2, metadata: 'two thirds' }]);
    const [committed, none] = await first.committed([
      { topic: 'orders', partition: 0 },
      { topic: 'orders', partition: 1 },
    ]);
    expect(committed).to.include({ offset: 2, metadata: 'two thirds' });
    expect(none).to.equal(undefined);
    await first.close();
    expect(fixture.coordinator.describe('billing')?.members).to.deep.equal([]);
    // Records a, b and c were still being processed on close, so only the application's own commit remains.
    expect(fixture.coordinator.committed('billing', 'orders', 0)).to.equal(2);
    const second = scenario.member();
    second.subscribe(['orders']);
    expect((await scenario.read(second, 1)).map(({ value }) => value)).to.deep.equal(['c']);
  });

  it('shares the partitions with another member (eager protocol)', async () => {
    const [one, two] = [scenario.member(classic), scenario.member(classic)];
    one.subscribe(['orders']);
    await scenario.settles(one);
    two.subscribe(['orders']);
    await scenario.settles(one, two);
    expect([...partitionsOf(one), ...partitionsOf(two)].sort()).to.deep.equal([0, 1, 2, 3]);
    expect(partitionsOf(one)).to.have.length(2);
    await two.close();
    await scenario.pass(3000);
    await scenario.settles(one);
    expect(partitionsOf(one)).to.deep.equal([0, 1, 2, 3]);
  });

  it('keeps unmoved partitions and their positions in a cooperative rebalance', async () => {
    for (const partition of [0, 1, 2, 3]) scenario.place(partition, ...numbered(4, `p${partition}-`));
    const calls: string[] = [];
    const note = (name: string) => ({
      onAssigned: (partitions: readonly { partition: number }[]) =>
        void calls.push(`${name} assigned ${partitions.map(({ partition }) => partition).join()}`),
      onRevoked: (partitions: readonly { partition: number }[]) =>
        void calls.push(`${name} revoked ${partitions.map(({ partition }) => partition).join()}`),
    });
    // Without commits, a position can only come from the member itself.
    const manual = { ...cooperative, 'enable.auto.commit': false };
    const [one, two] = [scenario.member(manual), scenario.member(manual)];
    one.subscribe(['orders'], note('one'));
    await scenario.read(one, 16);
    expect(await one.poll()).to.deep.equal([]);
    two.subscribe(['orders'], note('two'));
    await scenario.settles(one, two);
    const kept = partitionsOf(one);
    expect(kept).to.have.length(2);
    expect(calls[0]).to.equal('one assigned 0,1,2,3');
    const gone = [0, 1, 2, 3].filter((partition) => !kept.includes(partition));
    expect(calls.filter((call) => call.startsWith('one revoked'))).to.deep.equal([
      `one revoked ${gone.join()}`,
    ]);
    expect(calls.indexOf(`one revoked ${gone.join()}`)).to.be.below(
      calls.indexOf(`two assigned ${gone.join()}`),
    );
    for (const partition of kept) expect(await one.position({ topic: 'orders', partition })).to.equal(4);
    expect(await one.poll()).to.deep.equal([]);
    // Partitions that moved are read from the start, because nothing was committed.
    expect(await scenario.read(two, 8)).to.have.length(8);
  });

  it('finishes and commits its current records before it revokes a partition', async () => {
    for (const partition of [0, 1, 2, 3]) scenario.place(partition, ...numbered(2, `p${partition}-`));
    const [one, two] = [scenario.member(), scenario.member()];
    one.subscribe(['orders']);
    const inHand = await scenario.read(one, 8);
    expect(inHand).to.have.length(8);
    two.subscribe(['orders']);
    await scenario.pass(3000);
    await scenario.pass(3000);
    expect(partitionsOf(one), 'records in progress').to.deep.equal([0, 1, 2, 3]);
    expect(partitionsOf(two)).to.deep.equal([]);
    const polling = one.poll({ timeoutMs: 1_000_000 });
    await scenario.settles(one, two);
    for (const partition of [0, 1, 2, 3]) {
      expect(fixture.coordinator.committed('billing', 'orders', partition)).to.equal(2);
    }
    scenario.place(partitionsOf(one)[0]!, 'next');
    expect((await polling).map(({ value }) => value)).to.deep.equal(['next']);
  });

  for (const strategy of ['range', 'cooperative-sticky']) {
    it(`reads a recreated topic from the start, without commits from the old one (${strategy})`, async () => {
      scenario.place(0, ...numbered(10, 'old'));
      const one = scenario.member({ 'group.protocol': 'classic', 'partition.assignment.strategy': strategy });
      one.subscribe(['orders']);
      expect(await scenario.read(one, 10)).to.have.length(10);
      const { cluster, coordinator } = fixture;
      cluster.topics.delete('orders');
      coordinator.topicDeleted('orders');
      cluster.addTopic('another');
      cluster.addTopic('orders', 4);
      scenario.place(0, ...numbered(20, 'new'));
      cluster.announce();
      await scenario.pass(3000);
      // The poll completes the ten records, but their topic no longer exists.
      const read = [await one.poll({ timeoutMs: 60_000 })];
      while (read.flat().length === 0) read.push(await one.poll({ timeoutMs: 60_000 }));
      await scenario.pass(6000);
      expect(scenario.committed() ?? 0, 'no record of the new topic is processed').to.equal(0);
      while (read.flat().length < 20) read.push(await one.poll({ timeoutMs: 60_000 }));
      expect(valuesOf(read.flat())).to.deep.equal(numbered(20, 'new'));
      expect(await one.poll(), 'completes the records').to.deep.equal([]);
      await one.close();
      expect(scenario.committed()).to.equal(20);
    });
  }

  it('delivers no prefetched records of a revoked partition', async () => {
    for (const partition of [0, 1, 2, 3])
      for (const value of numbered(30, `p${partition}-`)) scenario.place(partition, value);
    const revoked = new Set<number>();
    const late: string[] = [];
    const one = scenario.member({ ...cooperative, 'max.poll.records': 1 });
    one.subscribe(['orders'], {
      onAssigned: (partitions) => partitions.forEach(({ partition }) => revoked.delete(partition)),
      onRevoked: (partitions) => partitions.forEach(({ partition }) => revoked.add(partition)),
    });
    const stop = new AbortController();
    const reading = (async () => {
      while (!stop.signal.aborted) {
        for (const { partition, value } of await one.poll({ timeoutMs: 10 }))
          if (revoked.has(partition)) late.push(value ?? '');
        await quiet(2);
      }
    })();
    await until(() => one.metrics.batchesConsumed > 5);
    const two = scenario.member(cooperative);
    two.subscribe(['orders']);
    await scenario.settles(one, two);
    await quiet(100);
    stop.abort();
    await reading;
    expect(revoked.size).to.equal(2);
    expect(late).to.deep.equal([]);
  });

  it('delivers no records of a partition while onRevoked is running for it', async () => {
    for (const partition of [0, 1, 2, 3]) {
      for (const value of numbered(12, `p${partition}-`)) scenario.place(partition, value);
    }
    let finish = (): void => undefined;
    const going: number[] = [];
    const one = scenario.member({ ...cooperative, 'max.poll.records': 1 });
    one.subscribe(['orders'], {
      onRevoked: (partitions) => {
        if (going.length > 0) return undefined;
        going.push(...partitions.map(({ partition }) => partition));
        return new Promise((resolve) => (finish = resolve));
      },
    });
    await scenario.read(one, 1);
    const two = scenario.member(cooperative);
    two.subscribe(['orders']);
    const isGoing = (): boolean => going.length > 0;
    for (let tries = 0; tries < 5 && !isGoing(); tries++) {
      await scenario.pass(3000);
      if (!isGoing()) await one.poll();
      await quiet();
    }
    expect(going).to.have.length(2);
    const during: number[] = [];
    for (let polls = 0; polls < 12; polls++) {
      during.push(...(await one.poll()).map(({ partition }) => partition));
      await quiet(2);
    }
    expect(during).to.have.length.above(3);
    expect(during.filter((partition) => going.includes(partition))).to.deep.equal([]);
    finish();
    await one.poll();
    await scenario.settles(one, two);
  });

  it('fails to commit after leaving the group, with the reason', async () => {
    scenario.place(0, 'a', 'b');
    const one = scenario.member({ ...classic, 'enable.auto.commit': false, 'max.poll.interval.ms': 60_000 });
    const lost: number[] = [];
    one.subscribe(['orders'], {
      onLost: (partitions) => void lost.push(...partitions.map(({ partition }) => partition)),
    });
    const [record] = await scenario.read(one, 1);
    await scenario.pass(60_000);
    await until(() => lost.length === 4);
    const failed = await rejection(
      one.commit([{ topic: 'orders', partition: 0, offset: record!.offset + 1 }]),
    );
    expect(failed).to.be.instanceOf(CommitFailed);
    expect(failed.cause).to.include({ error: 'UNKNOWN_MEMBER_ID' });
    expect(failed.message).to.match(
      /UNKNOWN_MEMBER_ID: the commit of orders-0@1 failed.*not a member of billing/,
    );
    await until(() => one.events.some(({ type }) => type === 'left'));
    expect(fixture.coordinator.describe('billing')?.members).to.deep.equal([]);
    const rebalance = fixture.coordinator.describe('billing')?.rebalances.at(-1)?.cause;
    expect(rebalance)
      .to.have.property('clientReason')
      .that.matches(/has not polled for .*max.poll.interval.ms/);
    // The member returns and starts at the group's committed offsets.
    expect((await scenario.read(one, 2)).map(({ value }) => value)).to.deep.equal(['a', 'b']);
  });

  it('follows the coordinator to another broker', async () => {
    scenario.place(0, 'a');
    const one = scenario.member(classic);
    one.subscribe(['orders']);
    await scenario.read(one, 1);
    fixture.coordinator.move(2);
    await one.commit();
    expect(scenario.committed()).to.equal(1);
    await scenario.pass(60_000);
    expect(partitionsOf(one)).to.deep.equal([0, 1, 2, 3]);
    expect(one.events.filter(({ type }) => type === 'coordinator-found')).to.have.length(2);
    expect(one.events.some(({ type }) => type === 'lost')).to.equal(false);
  });

  it('commits metadata in call order, and names a rejected offset', async () => {
    scenario.place(0, ...numbered(5));
    const one = scenario.member({ 'enable.auto.commit': false });
    one.subscribe(['orders']);
    await scenario.read(one, 5);
    // The first attempt fails with a retriable error. Later commits must not overtake it.
    let isFirst = true;
    fixture.coordinator.onRequest = ({ method }) => {
      if (method !== 'CommitOffsets' || !isFirst) return undefined;
      isFirst = false;
      return 'COORDINATOR_LOAD_IN_PROGRESS';
    };
    one.commitSoon([{ topic: 'orders', partition: 0, offset: 1 }]);
    await until(() => !isFirst);
    for (const offset of [2, 3]) one.commitSoon([{ topic: 'orders', partition: 0, offset }]);
    await one.commit([{ topic: 'orders', partition: 0, offset: 4, metadata: 'four' }]);
    const commits = fixture.coordinator.requests.filter(({ method }) => method === 'CommitOffsets');
    expect(
      commits.map(({ request }) => (request as { offsets: { offset: number }[] }).offsets[0]!.offset),
    ).to.deep.equal([1, 1, 4]);
    const tooLong = one.commit([{ topic: 'orders', partition: 0, offset: 5, metadata: 'x'.repeat(5000) }]);
    const error = await rejection(tooLong);
    expect(error).to.be.instanceOf(CommitFailed);
    expect(error.message).to.match(/OFFSET_METADATA_TOO_LARGE.*orders-0@5.*offset.metadata.max.bytes/);
    // NaN would be sent as 0, so that all records would be read again.
    const none = await rejection(one.commit([{ topic: 'orders', partition: 0, offset: NaN }]));
    expect(none.error).to.equal('INVALID_REQUEST');
    const foreign = await rejection(one.commit([{ topic: 'orders', partition: 9, offset: 1 }]));
    expect(foreign.message).to.match(/ILLEGAL_GENERATION.*orders-9 is not assigned/);
    expect(scenario.committed()).to.equal(4);
  });

  it('combines waiting commits into one request with the last offset of each partition', async () => {
    const one = scenario.member({ 'enable.auto.commit': false });
    one.subscribe(['orders']);
    await scenario.settles(one);
    const sendRequest = (): number =>
      fixture.coordinator.requests.filter(({ method }) => method === 'CommitOffsets').length;
    const before = sendRequest();
    const first = one.commit([{ topic: 'orders', partition: 0, offset: 1 }]);
    await quiet();
    await first;
    expect(sendRequest() - before).to.equal(1);
    const all: Promise<void>[] = [];
    for (let offset = 2; offset <= 200; offset++) {
      all.push(one.commit([{ topic: 'orders', partition: offset % 2, offset }]));
    }
    await Promise.all(all);
    expect(sendRequest() - before).to.be.at.most(3);
    expect([scenario.committed(0), scenario.committed(1)]).to.deep.equal([200, 199]);
    // Only the invalid commit fails.
    const [good, bad, later] = [
      one.commit([{ topic: 'orders', partition: 2, offset: 5 }]),
      rejection(one.commit([{ topic: 'orders', partition: 9, offset: 5 }])),
      one.commit([{ topic: 'orders', partition: 2, offset: 6 }]),
    ];
    await Promise.all([good, later]);
    expect((await bad).message).to.match(/orders-9@5/);
    expect(scenario.committed(2)).to.equal(6);
  });

  it('auto-commits processed records, and again before it revokes a partition', async () => {
    scenario.place(0, 'a', 'b');
    const one = scenario.member({ 'max.poll.records': 1 });
    one.subscribe(['orders']);
    await scenario.read(one, 1);
    await scenario.pass(6000);
    expect(scenario.committed(), 'a is in progress').to.be.oneOf([undefined, 0]);
    await one.poll({ timeoutMs: 1000 });
    await scenario.pass(6000);
    expect(scenario.committed(), 'a is processed').to.equal(1);
    expect(await one.poll()).to.deep.equal([]);
    await one.close();
    expect(scenario.committed(), 'b is processed').to.equal(2);
  });

  it('commits the initial position if it reads nothing, so that auto.offset.reset=latest applies only once', async () => {
    scenario.place(0, 'old');
    const one = scenario.member({ 'auto.offset.reset': 'latest' });
    one.subscribe(['orders']);
    await scenario.settles(one);
    await one.position({ topic: 'orders', partition: 0 });
    await one.close();
    expect(scenario.committed()).to.equal(1);
    scenario.place(0, 'written while no consumer is running');
    const two = scenario.member({ 'auto.offset.reset': 'latest' });
    two.subscribe(['orders']);
    expect(valuesOf(await scenario.read(two, 1))).to.deep.equal(['written while no consumer is running']);
  });

  it('starts at a position set in onAssigned, after the callback has returned', async () => {
    scenario.place(0, ...numbered(5));
    let finish = (): void => undefined;
    const one = scenario.member();
    one.subscribe(['orders'], {
      onAssigned: () => {
        one.seek({ topic: 'orders', partition: 0 }, 3);
        return new Promise((resolve) => (finish = resolve));
      },
    });
    const polling = one.poll({ timeoutMs: 100_000 });
    let isDone = false;
    void polling.then(() => (isDone = true));
    await until(() => one.assignment.length === 4);
    await quiet();
    expect(isDone).to.equal(false);
    finish();
    expect(valuesOf(await polling)).to.deep.equal(['v3', 'v4']);
  });

  for (const [protocol, config] of Object.entries({ classic, default: {} }))
    for (const method of ['close', 'unsubscribe'] as const)
      for (const cause of ['assignment', 'rebalance', 'close', 'unsubscribe'] as const) {
        it(`lets a callback await ${method}() during ${cause} (${protocol} protocol)`, async () => {
          const one = scenario.member(config);
          const steps: string[] = [];
          const callback = async (): Promise<void> => {
            steps.push('called');
            await quiet();
            await one[method]({ timeoutMs: 1_000_000 });
            steps.push('returned');
          };
          one.subscribe(
            ['orders'],
            cause === 'assignment' ? { onAssigned: callback } : { onRevoked: callback },
          );
          if (cause !== 'assignment') await scenario.settles(one);
          if (cause === 'rebalance') scenario.member(config).subscribe(['orders']);
          else if (cause !== 'assignment') void one[cause]({ timeoutMs: 1_000_000 });
          await scenario.pass(10_000);
          // A member that gives up some partitions is called again for the others.
          const calls = steps.filter((step) => step === 'called').length;
          expect(calls).to.be.within(1, cause === 'rebalance' ? 2 : 1);
          await until(() => steps.length === 2 * calls);
          expect(one.assignment).to.deep.equal([]);
          expect(fixture.coordinator.describe('billing')?.members).to.have.length(
            cause === 'rebalance' ? 1 : 0,
          );
        });
      }

  for (const [protocol, config] of Object.entries({ classic, default: {} }))
    it(`lets onRevoked read positions and commit while the consumer closes (${protocol} protocol)`, async () => {
      scenario.place(0, ...numbered(3, 'v'));
      const one = scenario.member({ ...config, 'enable.auto.commit': false });
      let position: number | undefined;
      const onRevoked = async (): Promise<void> => {
        position = await one.position({ topic: 'orders', partition: 0 });
        await one.commit();
      };
      one.subscribe(['orders'], { onRevoked });
      await scenario.read(one, 3);
      const closed = one.close();
      await scenario.pass(3000);
      await closed;
      expect(position).to.equal(3);
      expect(fixture.coordinator.committed('billing', 'orders', 0)).to.equal(3);
    });

  it('waits for a running callback if other code closes the consumer', async () => {
    let finish: (() => void) | undefined;
    const one = scenario.member();
    one.subscribe(['orders'], { onAssigned: () => new Promise<void>((resolve) => (finish = resolve)) });
    await until(() => finish !== undefined);
    const closed = one.close();
    await scenario.pass(3000);
    expect(fixture.coordinator.describe('billing')?.members).to.have.length(1);
    finish!();
    await closed;
  });

  it('limits the time of a callback, and reports its errors', async () => {
    const one = scenario.member({ 'max.poll.interval.ms': 30_000 });
    one.subscribe(['orders'], { onAssigned: () => new Promise(() => undefined) });
    const polling = rejection(one.poll({ timeoutMs: 100_000 }));
    await scenario.pass(33_000);
    expect((await polling).message).to.match(/onAssigned has not returned within 30000 ms/);
    const two = scenario.member({}, { groupId: 'other' });
    two.subscribe(['orders'], { onAssigned: () => Promise.reject(new Error('no room')) });
    expect((await rejection(two.poll({ timeoutMs: 100_000 }))).message).to.equal('no room');
    scenario.place(0, 'a');
    expect(valuesOf(await scenario.read(two, 1)), 'continues afterwards').to.deep.equal(['a']);
  });

  it('reads new topics that match the pattern, and stops reading deleted ones', async () => {
    const one = scenario.member({ ...cooperative, 'metadata.max.age.ms': 5000 });
    one.subscribe(/^(orders|returns)/);
    await scenario.settles(one);
    fixture.cluster.addTopic('returns-eu', 1);
    fixture.cluster.addTopic('other', 1);
    await scenario.pass(12_000);
    expect(one.assignment.map(({ topic, partition }) => `${topic}-${partition}`)).to.include('returns-eu-0');
    expect(one.assignment).to.have.length(5);
    expect(one.events.filter(({ type }) => type === 'revoked')).to.deep.equal([]);
    fixture.cluster.topics.delete('orders');
    await scenario.pass(12_000);
    expect(one.assignment).to.deep.equal([{ topic: 'returns-eu', partition: 0 }]);
    expect(await one.poll()).to.deep.equal([]);
  });

  it('learns about new topics and partitions through the metadata watch of the group leader', async () => {
    const { cluster } = fixture;
    const watches = (): number => cluster.brokers.reduce((sum, { watches: { size } }) => sum + size, 0);
    const assigned = (): string[] =>
      [...one.assignment, ...two.assignment].map(({ topic, partition }) => `${topic}-${partition}`).sort();
    const [one, two] = [scenario.member(cooperative), scenario.member(cooperative)];
    one.subscribe(/^(orders|returns)/);
    two.subscribe(/^(orders|returns)/);
    await scenario.settles(one, two);
    await until(() => watches() === 1);
    cluster.addTopic('returns', 3);
    cluster.announce();
    await scenario.pass(12_000);
    const orders = [0, 1, 2, 3].map((partition) => `orders-${partition}`);
    expect(assigned()).to.deep.equal([...orders, 'returns-0', 'returns-1', 'returns-2']);
    cluster.addTopic('returns', 8);
    cluster.announce();
    await scenario.pass(12_000);
    expect(assigned()).to.have.length(12);
    // The follower learned about the topic only from the leader, but reads it too.
    expect([one, two].map(({ assignment }) => assignment.length)).to.deep.equal([6, 6]);
    // The watch ends with the member, regardless of which one was the leader.
    await one.close();
    await scenario.pass(6_000);
    await until(() => watches() === 1);
    await two.close();
    await until(() => watches() === 0);
  });

  it('reads a subscribed topic as soon as it is created', async () => {
    const one = scenario.member(cooperative);
    one.subscribe(['orders', 'later']);
    await scenario.settles(one);
    await until(() => fixture.cluster.brokers.some(({ watches }) => watches.size === 1));
    fixture.cluster.addTopic('later', 1);
    fixture.cluster.announce();
    await scenario.pass(6_000);
    expect(one.assignment).to.deep.include({ topic: 'later', partition: 0 });
  });

  it('is fenced by another member with the same group.instance.id', async () => {
    const config = { ...classic, 'group.instance.id': 'till-1' };
    const [one, again] = [scenario.member(config), scenario.member(config)];
    one.subscribe(['orders']);
    await scenario.settles(one);
    again.subscribe(['orders']);
    const failed = rejection(one.poll({ timeoutMs: 100_000 }));
    await scenario.pass(6000);
    expect((await failed).message).to.match(/FENCED_INSTANCE_ID.*till-1/);
    expect((await rejection(one.poll())).message).to.match(/FENCED_INSTANCE_ID/);
    expect(partitionsOf(one)).to.deep.equal([]);
    expect(partitionsOf(again)).to.deep.equal([0, 1, 2, 3]);
  });

  it('commits without joining the group if partitions are assigned manually', async () => {
    scenario.place(0, ...numbered(4));
    const one = scenario.member();
    one.assign([{ topic: 'orders', partition: 0 }]);
    await scenario.read(one, 4);
    await one.commit([{ topic: 'orders', partition: 0, offset: 2 }]);
    await one.close();
    const two = scenario.member();
    two.assign([{ topic: 'orders', partition: 0 }]);
    expect(valuesOf(await scenario.read(two, 2))).to.deep.equal(['v2', 'v3']);
    expect(fixture.coordinator.describe('billing')).to.deep.include({ state: 'Empty', generation: 0 });
    const none = fixture.consumer();
    expect(() => none.subscribe(['orders'])).to.throw(/INVALID_GROUP_ID.*groupId/);
    const text = 'orders' as unknown as string[];
    expect(() => none.subscribe(text)).to.throw(/subscribe: "orders" is not a list; use \["orders"\]/);
  });

  it('starts at the time given by auto.offset.reset=by_duration', async () => {
    scenario.place(0, 'old');
    fixture.cluster.partition('orders', 0).place(batchOf(['young'], fixture.clock.wallMs() - 1000));
    const one = scenario.member({ 'auto.offset.reset': 'by_duration:PT1H' });
    one.subscribe(['orders']);
    expect(valuesOf(await scenario.read(one, 1))).to.deep.equal(['young']);
  });

  it('leaves no timers after close', async () => {
    const one = scenario.member();
    one.subscribe(['orders']);
    await scenario.settles(one);
    const polling = rejection(one.poll({ timeoutMs: 100_000 }));
    await one.close();
    await polling;
    fixture.coordinator.stop();
    await quiet();
    expect(fixture.clock.pending).to.equal(0);
  });
});
