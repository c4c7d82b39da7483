// Records that no binding matches, together with failovers, transactions, schedules, dead letters and changes of the target.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture, failureOf } from './client-fixture.ts';

const TARGET = 'unroutable.topic.name';
const FORWARD = { [TARGET]: 'other' };
const REJECT = { 'unroutable.policy': 'reject' };

/** The value of a record is its routing key. */
const record = (routingKey: string) => ({ topic: 'orders', routingKey, value: routingKey });

const scenario =
  (configs: Record<string, string>, body: (fixture: ClientFixture, producer: Producer) => Promise<void>) =>
  (): Promise<void> =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.createTopics([
        { name: 'other', partitions: 1 },
        { name: 'orders', partitions: 1, configs },
      ]);
      return body(fixture, new Producer({ ...fixture.main.options, config: { 'batch.size': 200 } }));
    });

async function expectValues(
  fixture: ClientFixture,
  topic: string,
  values: readonly (string | null)[],
): Promise<void> {
  await fixture.until(async () => (await fixture.values(topic)).length >= values.length);
  expect(await fixture.values(topic)).to.deep.equal(values);
}

describe('a topic that forwards unroutable records', () => {
  it(
    'moves each once and in order, although all brokers crash at every step',
    scenario(FORWARD, async (fixture, producer) => {
      // Scheduled records of the target have a sequence of their own.
      await producer.send({ topic: 'other', value: 'scheduled', delayMs: 1 });
      await expectValues(fixture, 'other', ['scheduled']);
      let crash: { topic: string; commits: number } | undefined;
      fixture.onCommitted((topic) => {
        if (topic === crash?.topic && --crash.commits === 0) void fixture.restartBrokers();
      });
      const sent: string[] = [];
      const steps = [
        ['orders', 1],
        ['__schedules', 1],
        ['__schedules', 2],
        ['other', 1],
      ] as const;
      for (const [topic, commits] of steps) {
        const step = { topic, commits: commits as number };
        crash = step;
        const keys = Array.from({ length: 30 }, (_, at) => `us.${sent.length + at}`);
        sent.push(...keys);
        await Promise.all(keys.map((key) => producer.send(record(key))));
        await fixture.until(() => step.commits <= 0);
        await fixture.pause(5_000);
        await expectValues(fixture, 'other', ['scheduled', ...sent.filter((key) => key.startsWith('us'))]);
      }
      await expectValues(
        fixture,
        'orders',
        sent.filter((key) => key.startsWith('eu')),
      );
    }),
  );

  it(
    'rejects what the target cannot take',
    scenario(FORWARD, async (fixture, producer) => {
      const send = (fields = {}) => failureOf(producer.send({ ...record('us.1'), ...fields }));
      await fixture.configureTopic('other', { 'access.mode': 'read-only' });
      expect(await send()).to.include('access.mode=read-only');
      await fixture.configureTopic('other', {
        'access.mode': null,
        'cleanup.policy': 'compact',
        'max.message.bytes': '100',
      });
      expect(await send()).to.include('set a key');
      expect(await send({ key: 'x'.repeat(100) })).to.include('max.message.bytes');
      await fixture.admin.deleteTopic('other');
      await fixture.pause(200);
      expect(await send()).to.include('does not exist');
      await fixture.admin.createTopic({ name: 'other' });
      await fixture.pause(200);
      await send();
      await expectValues(fixture, 'other', ['us.1']);
    }),
  );

  it('needs metadata.version 2', () =>
    ClientFixture.run(
      async ({ admin }) => {
        await admin.createTopic({ name: 'other' });
        for (const configs of [FORWARD, REJECT])
          expect(await failureOf(admin.createTopic({ name: 'orders', configs }))).to.include(
            'cluster upgrade',
          );
      },
      { isLevel1: true },
    ));
});
