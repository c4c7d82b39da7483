// The option `acks` of the topics of `connect()`.
import { expect } from 'chai';
import { connect, type Tidemark } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const scenario = (body: (fixture: ClientFixture, tidemark: Tidemark) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    const tidemark = connect(brokers, { clock, random, transport });
    await body(fixture, tidemark);
    await tidemark.close({ timeout: '1s' });
  });

const numbers = Array.from({ length: 60 }, (_, index) => index);

describe('acks of a topic', () => {
  it(
    'decide whether a record waits for the followers, which jobs and transactions always do',
    scenario(async (fixture, tidemark) => {
      const writes = {
        none: () => tidemark.topic('none', { acks: 0 }).send(1),
        leader: () => tidemark.topic('leader', { acks: 1 }).send(1),
        all: () => tidemark.topic('all').send(1),
        job: () => tidemark.queue('jobs').add(1),
        transaction: () =>
          tidemark.transaction((transaction) =>
            tidemark.topic('leader', { acks: 1 }).send(1, { transaction }),
          ),
      };
      for (const write of Object.values(writes)) await write();
      expect(await fixture.values('none')).to.deep.equal(['1']);
      for (const host of fixture.hosts) fixture.stopReplicationFrom(host);
      const ended: string[] = [];
      for (const [name, write] of Object.entries(writes)) void write().then(() => ended.push(name), String);
      await fixture.pause(300);
      expect(ended).to.deep.equal(['none', 'leader']);
      expect(() => tidemark.topic('events', { acks: 2 as never })).to.throw("acks is 2; use 'all', 1 or 0");
      expect(() => tidemark.queue('jobs', { acks: 1 } as never)).to.throw('"acks"');
    }),
  );

  it(
    'keep the order of the calls if they differ between them',
    scenario(async (fixture, tidemark) => {
      await Promise.all(
        numbers.map((value) =>
          tidemark.topic('events', { partitions: 1, acks: value % 10 < 5 ? 1 : 'all' }).send(value),
        ),
      );
      expect(await fixture.values('events')).to.deep.equal(numbers.map(String));
    }),
  );

  it(
    'apply to delayed records',
    scenario(async (fixture, tidemark) => {
      for (const acks of [0, 1] as const)
        await tidemark.topic('events', { acks }).send(acks, { delay: '1s' });
      await fixture.pause(4_000);
      expect(await fixture.values('events')).to.have.members(['0', '1']);
    }),
  );
});
