// ConsumeRecords takes a partition from a consumer whose handler is stuck in it.
import { expect } from 'chai';
import type { ResumingConsumer } from '@tidemark/simulation/fixtures';
import { finish, marks, POD, report, transact } from './attempt-scenario.ts';
import { topic, withTopic } from './reading-scenario.ts';

const revocations = (consumer: ResumingConsumer): string[] =>
  consumer
    .told('revoked')
    .flatMap(({ positions, lost }) => positions.map(({ partition }) => `${partition}${lost ? ' lost' : ''}`));

describe('a partition of ConsumeRecords that times out', () => {
  it(
    'moves to another member, while the other partitions stay',
    withTopic(3, async (s) => {
      const stuck = s.consume(POD);
      await s.until(() => stuck.told('caughtUp').length > 0);
      const healthy = s.consume({ countAttempts: true }, s.brokers[1]);
      await s.until(() => healthy.told('assigned').length > 0);
      const moved = revocations(stuck);
      await s.send(['a', 'b', 'c']);
      await s.until(() => stuck.held.length === 3);
      const [, b] = stuck.held;
      stuck.acknowledge(stuck.held.slice(0, 1));
      await report(s, stuck, 1, { timedOut: { delayMs: 100 } });
      await s.until(() => healthy.held.length === 2);
      expect(marks(healthy)).to.equal('b1 c0');
      expect(await transact(s, stuck, b)).to.equal('FENCED_MEMBER_EPOCH');
      expect([revocations(stuck), revocations(healthy)]).to.deep.equal([[...moved, '0 lost'], []]);
    }),
  );

  describe('@extended', () => {
    it(
      'comes back to the only member after the delay, and accepts nothing until then',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1, POD);
        const [a] = consumer.held;
        const sinceMs = consumer.process.clock.monotonicMs();
        consumer.report({ deliveryId: a!.deliveryId, attempt: 1, timedOut: { delayMs: 4_000 } });
        consumer.acknowledge();
        await s.until(() => revocations(consumer).length > 0);
        expect(await transact(s, consumer, a)).to.equal('FENCED_MEMBER_EPOCH');
        expect([consumer.told('lost').length, await s.committed()]).to.deep.equal([1, 0]);
        await s.until(() => consumer.held.length === 1);
        expect(consumer.process.clock.monotonicMs() - sinceMs).to.be.within(4_000, 5_000);
        expect([marks(consumer), revocations(consumer)]).to.deep.equal(['a1', ['0 lost']]);
        expect(await transact(s, consumer)).to.equal('committed');
      }),
    );

    it(
      'waits for a long delay only as long as its record exists',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const consumer = await s.holding(1, POD);
        await report(s, consumer, 1, { timedOut: { delayMs: 70_000 } });
        await s.fixture.pause(69_000);
        expect(consumer.records).to.have.length(1);
        await s.until(() => consumer.held.length === 1);
        await report(s, consumer, 2, { timedOut: { delayMs: 86_400_000 } });
        await s.fixture.pause(5_000);
        await s.fixture.admin.topics.delete(topic);
        await s.fixture.admin.topics.create({ name: topic, partitions: 1 });
        await s.send(['b']);
        await s.until(() => marks(consumer) === 'b0');
      }),
    );

    it(
      'goes back and forth if it times out in both members',
      withTopic(1, async (s) => {
        await s.send(['a']);
        const members = [await s.holding(1, POD), s.consume({ countAttempts: true })];
        await s.until(() => members[1]!.told('joined').length > 0);
        for (const attempt of [1, 2, 3]) {
          await report(s, members[0]!, attempt, { timedOut: { delayMs: 0 } });
          members.reverse();
          await s.until(() => members[0]!.held.length === 1);
          expect(marks(members[0]!)).to.equal(`a${attempt}`);
        }
      }),
    );

    it(
      'lets the group balance its partitions again after a minute',
      withTopic(2, async (s) => {
        await s.send(['a']);
        const stuck = await s.holding(1, POD);
        const healthy = s.consume({ countAttempts: true });
        await s.until(() => healthy.told('assigned').length === 1);
        await report(s, stuck, 1, { timedOut: { delayMs: 0 } });
        await s.until(() => healthy.held.length === 1);
        await finish(s, healthy, 1);
        await s.fixture.pause(55_000);
        expect(revocations(healthy)).to.deep.equal([]);
        await s.until(() => stuck.told('assigned').length === 2);
      }),
    );

    for (const countAttempts of [true, false])
      it(
        `is found by partition_timeout_ms while others progress or are paused (count_attempts: ${countAttempts})`,
        withTopic(3, async (s) => {
          await Promise.all([s.send(['a'], 0), s.send(['p'], 2)]);
          const consumer = await s.holding(2, { countAttempts, partitionTimeoutMs: 3_000 });
          consumer.pause([{ topic, partition: 2 }]);
          const sinceMs = consumer.process.clock.monotonicMs();
          while (consumer.values.filter((value) => value === 'a').length < 2) {
            consumer.acknowledge(consumer.held.filter(({ partition }) => partition === 1));
            await s.send(['x'], 1);
            await s.fixture.pause(300);
          }
          expect(consumer.process.clock.monotonicMs() - sinceMs).to.be.within(3_000, 4_500);
          expect(revocations(consumer)).to.deep.equal(['0 lost']);
          expect(consumer.told('warning')[0]!.message).to.include('partition_timeout_ms');
          expect(marks(consumer)).to.include(`a${Number(countAttempts)}`);
        }),
      );
  });
});
