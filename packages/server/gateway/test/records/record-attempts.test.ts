// ConsumeRecords with `count_attempts`: what uses an attempt, and which records become suspects.
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { failure } from '@tidemark/core';
import { contextsOf } from '@tidemark/simulation/fixtures';
import { BEGUN, finish, leave, marks, POD, report, restart, transact } from './attempt-scenario.ts';
import { group, numbers, topic, withTopic } from './reading-scenario.ts';

describe('the attempts of ConsumeRecords', () => {
  it(
    'charges a crash only to the suspect that had begun',
    withTopic(1, async (s) => {
      await s.send(['a', 'b', 'c']);
      let consumer = await s.holding(3, POD);
      expect(consumer.told('joined')[0]).to.include({ countsAttempts: true });
      expect(marks(consumer)).to.equal('a0 b0 c0');
      consumer = await restart(s, consumer, 3);
      expect(marks(consumer)).to.equal('a0? b0? c0?');
      await report(s, consumer, 1, BEGUN);
      consumer.acknowledge(consumer.held.slice(0, 1));
      await report(s, consumer, 1, BEGUN);
      consumer = await restart(s, consumer, 2);
      expect(marks(consumer)).to.equal('b1? c0?');
      await report(s, consumer, 2, BEGUN);
      consumer = await restart(s, consumer, 2);
      expect(marks(consumer)).to.equal('b2? c0?');
      await finish(s, consumer, 2);
      await s.send(['d']);
      await s.until(() => consumer.held.length === 1);
      expect(marks(consumer)).to.equal('d0');
    }),
  );

  it(
    'keeps a failed attempt and its delay after a clean stop, and takes a begun one back',
    withTopic(1, async (s) => {
      await s.send(['a', 'b']);
      const first = await s.holding(2, POD);
      const failedMs = first.process.clock.monotonicMs();
      await report(s, first, 1, { failed: { delayMs: 3_000 } });
      await leave(s, first);
      const second = await s.holding(2, POD);
      expect(first.process.clock.monotonicMs() - failedMs).to.be.within(3_000, 4_000);
      expect(marks(second)).to.equal('a1 b0');
      await report(s, second, 2, BEGUN);
      await leave(s, second);
      const third = await s.holding(2, POD);
      await report(s, third, 2, { postponed: { delayMs: 10 } });
      await leave(s, third);
      expect(marks(await s.holding(2, POD))).to.equal('a1 b0');
    }),
  );

  describe('@extended', () => {
    it(
      'keeps the guard while progress stays inside it, also in transactions',
      withTopic(1, async (s) => {
        await s.send(['a', 'b', 'c', 'd']);
        let consumer = await s.holding(4, POD);
        await finish(s, consumer, 1);
        consumer = await restart(s, consumer, 3);
        expect(marks(consumer)).to.equal('b0? c0? d0?');
        expect(await transact(s, consumer)).to.equal('committed');
        await s.fixture.pause(500);
        consumer = await restart(s, consumer, 2);
        expect(marks(consumer)).to.equal('c0? d0?');
      }),
    );

    it(
      'stores a report after the transaction of the record before it, and never moves the offset back',
      withTopic(1, async (s) => {
        await s.send(['a', 'b']);
        let consumer = await s.holding(2, POD);
        const [a, b] = consumer.held;
        const reported = report(s, consumer, 1, BEGUN, b);
        await s.fixture.pause(100);
        expect([consumer.told('attemptStored'), await s.committed()]).to.deep.equal([[], 0]);
        await Promise.all([transact(s, consumer), reported]);
        await report(s, consumer, 5, BEGUN, a);
        await s.fixture.pause(500);
        consumer = await restart(s, consumer, 1);
        expect([marks(consumer), await s.committed()]).to.deep.equal(['b1?', 1]);
      }),
    );

    it(
      'suspects at most 100 records, and none after the guard is passed',
      withTopic(1, async (s) => {
        await s.send(numbers(400));
        let consumer = await restart(s, await s.holding(10, POD), 10);
        while (consumer.records.length < 250) await finish(s, consumer, 10);
        expect(consumer.records.filter(({ suspect }) => suspect)).to.have.length(100);
        while (((await s.committed()) ?? 0) < 200) await finish(s, consumer, 10);
        consumer = await restart(s, consumer, 10);
        expect(marks(consumer)).not.to.include('?');
      }),
    );

    it(
      'does not take a resume after the failure of a broker for a crash',
      withTopic(1, async (s) => {
        await s.send(['a', 'b']);
        const consumer = await s.holding(2, POD);
        await report(s, consumer, 1, BEGUN);
        s.fixture.network.cut(consumer.process.name, s.brokers[0]);
        consumer.open(s.brokers[1]);
        await report(s, consumer, 1, BEGUN);
        consumer.open(s.brokers[2], { heldDeliveryIds: [] });
        await s.until(() => consumer.records.length === 4);
        expect(marks(consumer)).to.equal('a0 b0');
        expect(marks(await restart(s, consumer, 2))).to.equal('a0? b0?');
      }),
    );

    it(
      'leaves no suspect when a rebalance moves a partition',
      withTopic(2, async (s) => {
        await Promise.all([s.send(numbers(50), 0), s.send(numbers(50), 1)]);
        const first = await s.holding(1, POD);
        await s.fixture.pause(3_000);
        const second = s.consume({ countAttempts: true });
        await s.until(() => first.told('recalled').length > 0);
        first.acknowledge();
        await s.until(() => second.held.length > 0);
        expect(marks(second)).not.to.include('?');
      }),
    );

    it(
      'takes a begun attempt back at a release, and guards the record again when it returns',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1, POD);
        consumer.hasBegun = () => false;
        await report(s, consumer, 1, BEGUN);
        consumer.pause([{ topic, partition: 0 }]);
        await s.until(() => consumer.held.length === 0);
        consumer.pause([]);
        await s.until(() => consumer.held.length === 1);
        expect(marks(await restart(s, consumer, 1))).to.equal('a0?');
      }),
    );

    it(
      'delivers nothing before the guard is stored',
      withTopic(1, async (s) => {
        const consumer = s.consume(POD);
        await s.until(() => consumer.told('caughtUp').length > 0);
        const coordinators = contextsOf(s.fixture).map((context) => (context as BrokerContext).groups);
        const loading = { response: Promise.resolve(failure('COORDINATOR_LOAD_IN_PROGRESS')), cancel() {} };
        for (const each of coordinators) Object.assign(each, { send: () => loading });
        await s.send(['a']);
        await s.fixture.pause(1_000);
        expect(consumer.held).to.deep.equal([]);
        for (const each of coordinators) Reflect.deleteProperty(each, 'send');
        await s.until(() => consumer.held.length === 1);
      }),
    );

    it(
      'gives the attempts and the delay of a deleted record to no other record',
      withTopic(1, async (s) => {
        await s.send(['a']);
        await s.send(['b']);
        const consumer = await s.holding(2, POD);
        await report(s, consumer, 3, { failed: { delayMs: 86_400_000 } });
        await leave(s, consumer);
        await s.fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 1 }]);
        expect(marks(await s.holding(1, POD))).to.equal('b0');
      }),
    );

    it(
      'forgets the attempts after a seek, and with a recreated topic',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1, POD);
        await report(s, consumer, 1, { failed: { delayMs: 86_400_000 } });
        await s.fixture.admin.groups.seek(group, [{ topic, partition: 0, to: 'start' }]);
        await s.until(() => consumer.records.length === 2);
        expect(marks(consumer)).to.equal('a0');
        await report(s, consumer, 1, { failed: { delayMs: 86_400_000 } });
        await s.fixture.admin.topics.delete(topic);
        await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
        await s.send(['b']);
        await s.until(() => consumer.records.length === 3);
        expect(marks(consumer)).to.equal('b0');
      }),
    );

    it(
      'delivers other partitions while one waits for its retry time',
      withTopic(2, async (s) => {
        await s.send(numbers(50));
        const first = await s.holding(1, POD);
        await report(s, first, 1, { failed: { delayMs: 86_400_000 } });
        await leave(s, first);
        await s.send(['x'], 1);
        expect(marks(await s.holding(1, POD))).to.equal('x0');
      }),
    );

    it(
      'responds to each report of a flood, and ends a stream whose reports stay without a response',
      withTopic(1, async (s) => {
        await s.send(['a', 'b']);
        const consumer = await s.holding(2, POD);
        const flood = (count: number, { deliveryId }: { deliveryId: Uint8Array }): void => {
          for (let each = 0; each < count; each++) consumer.report({ deliveryId, attempt: 1, ...BEGUN });
        };
        flood(500, consumer.held[0]!);
        await s.until(() => consumer.told('attemptStored').length === 500);
        flood(20_001, consumer.held[1]!);
        await s.until(() => consumer.end);
        expect(consumer.end).to.include({ error: 'THROTTLING_QUOTA_EXCEEDED' });
      }),
    );

    it(
      'stores no note for a stream that does not count attempts, and rejects its reports',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const plain = await s.holding(1, { member: POD.member! });
        expect(plain.told('joined')[0]).to.include({ countsAttempts: false });
        plain.report({ deliveryId: plain.held[0]!.deliveryId, attempt: 1, ...BEGUN });
        await s.until(() => plain.end);
        expect(plain.end).to.include({ error: 'INVALID_REQUEST' });
        expect(marks(await s.holding(1, POD))).to.equal('a0');
      }),
    );
  });
});
