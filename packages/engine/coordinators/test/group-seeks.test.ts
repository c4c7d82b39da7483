// Moves of running groups on three brokers, also while they fail.
import { expect } from 'chai';
import { connect, Consumer, Producer } from '@tidemark/client';
import type { GroupSeekTarget } from '@tidemark/client/admin';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const PARTITIONS = [0, 1, 2];
const ignore = (): void => undefined;

function openQueue(fixture: ClientFixture) {
  const { brokers, clock, random, transport } = fixture.process('application').options;
  return connect(brokers, { clock, random, transport, onError: ignore }).queue<number>('jobs', {
    partitions: 3,
    backoff: ['1h'],
  });
}

/** Writes 0 to 8 in one batch for each partition, so that offset 1 has 3, 4 and 5. */
async function fill({ admin, main }: ClientFixture): Promise<void> {
  await admin.topics.create({ name: 'jobs', partitions: 3 });
  const producer = new Producer(main.options);
  await Promise.all(
    Array.from({ length: 9 }, (_, at) => producer.send({ topic: 'jobs', partition: at % 3, value: `${at}` })),
  );
}

async function seek({ admin }: ClientFixture, to: GroupSeekTarget['to']): Promise<void> {
  const outcomes = await admin.groups.seek(
    'jobs',
    PARTITIONS.map((partition) => ({ topic: 'jobs', partition, to })),
  );
  for (const { error } of outcomes) if (error !== undefined) throw error;
}

function startMember(
  fixture: ClientFixture,
  protocol: 'classic' | 'consumer' | 'share',
  seen: number[],
): void {
  if (protocol === 'share') {
    openQueue(fixture).process(({ data }) => seen.push(data));
    return;
  }
  const config = { 'group.protocol': protocol, 'auto.offset.reset': 'earliest' } as const;
  const consumer = new Consumer({ ...fixture.main.options, groupId: 'jobs', config, onError: ignore });
  consumer.subscribe(['jobs']);
  void (async () => {
    for await (const { partition, offset } of consumer.records()) seen.push(3 * offset + partition);
  })();
}

describe('moving a running group', () => {
  for (const protocol of ['classic', 'consumer', 'share'] as const) {
    it(`with the ${protocol} protocol survives a crash after the response, and a failover before it @extended`, () =>
      ClientFixture.run(async (fixture) => {
        const seen: number[] = [];
        const expectSeen = async (expected: readonly number[]): Promise<void> => {
          await fixture.until(() => new Set(seen).size >= expected.length);
          await fixture.pause(500);
          expect([...new Set(seen.splice(0))]).to.have.members(expected);
        };
        await fill(fixture);
        if (protocol === 'share') await fixture.admin.queues.create('jobs', {}, { adopt: true });
        startMember(fixture, protocol, seen);
        await expectSeen([0, 1, 2, 3, 4, 5, 6, 7, 8]);
        await seek(fixture, 1);
        await fixture.restartBrokers();
        await expectSeen([3, 4, 5, 6, 7, 8]);
        for (const host of fixture.hosts) {
          const moved = seek(fixture, 2);
          await fixture.pause(5);
          host.end('kill');
          await moved;
          host.start();
          await expectSeen([6, 7, 8]);
        }
        await seek(fixture, { timestampMs: 2 ** 50 });
        await expectSeen([]);
      }));
  }
});

describe('draining a queue', () => {
  it('covers a topic that was just bound, whose matching records a seek brings back @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = openQueue(fixture);
      const producer = new Producer(fixture.main.options);
      const events = { topic: 'events', partition: 0 };
      const send = (value: number, routingKey: string) =>
        producer.send({ ...events, value: `${value}`, routingKey });
      const seen: number[] = [];
      queue.process(({ data }) => seen.push(data));
      await queue.add(0);
      await fixture.until(() => seen.length === 1);
      await queue.pause();
      await fixture.admin.topics.create({ name: 'events' });
      await send(1, 'a');
      await fixture.admin.groups.bind('jobs', 'events', 'a');
      await Promise.all([send(2, 'a'), send(3, 'b'), send(4, 'a')]);
      await queue.drain();
      expect(await queue.counts()).to.include({ waiting: 0 });
      await queue.unbind('events', 'a');
      await send(5, 'a');
      await fixture.admin.groups.seek('jobs', [{ ...events, to: 'start' }]);
      await fixture.admin.groups.skip('jobs', { ...events, offset: 3 });
      await queue.resume();
      await fixture.until(() => seen.length > 1);
      await fixture.pause(500);
      expect(seen).to.deep.equal([0, 2]);
    }));

  it('removes jobs with retries, keys and priorities for good, and delayed ones on request @extended', () =>
    ClientFixture.run(async (fixture) => {
      const queue = openQueue(fixture);
      const seen: number[] = [];
      queue.process(({ data }) => {
        seen.push(data);
        if (data === 0) throw new Error('later');
      });
      await queue.add(0, { key: 'a' });
      await fixture.until(async () => (await queue.counts()).retrying === 1);
      await queue.pause();
      for (const priority of [1, 9, 4]) await queue.add(1, { key: 'a', priority });
      await Promise.all(
        Array.from({ length: 120 }, (_, at) => queue.add(2, { key: 'a', id: `${at}`, delay: '1h' })),
      );
      await queue.cron('yearly', '@yearly', 3);
      await queue.drain();
      expect(await queue.counts()).to.include({ waiting: 0, retrying: 0, delayed: 120 });
      expect(await failureOf(queue.drain(true as never))).to.contain('{ delayed: true }');
      await queue.drain({ delayed: true });
      expect(await queue.add(4, { key: 'a', id: '7' })).to.include({ isDuplicate: false });
      await fixture.restartBrokers();
      expect(await queue.counts()).to.include({ waiting: 1, retrying: 0, delayed: 0 });
      await queue.resume();
      await fixture.until(() => seen.includes(4));
      expect([seen, await queue.removeCron('yearly')]).to.deep.equal([[0, 4], true]);
    }));
});
