// What the writes of `connect()` do when a broker stops responding.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { application, ClientFixture, failureOf, range } from '@tidemark/simulation/fixtures';

const OPTIONS = { hasDefaultTimeouts: true, maxEvents: 2_000_000 };

describe('calls with a short sendTimeout @extended', () => {
  for (const at of [0, 1, 2])
    for (const isWarm of [true, false])
      it(`leave the vanished broker ${at}${isWarm ? ', which they have used before' : ''}`, () =>
        ClientFixture.run(async (fixture) => {
          await fixture.admin.queues.create('jobs', { partitions: 1 });
          const { brokers, ...options } = fixture.process('web').options;
          const tidemark = connect(brokers, { ...options, sendTimeout: 800 });
          const calls = [
            () => tidemark.queue('jobs').add(1),
            () => tidemark.topic('orders').send(1),
            () => tidemark.addFlow({ queue: 'jobs', children: [{ queue: 'jobs' }] }),
          ];
          const callAll = () => Promise.all(calls.map((call) => failureOf(call())));
          const succeed = async () => (await callAll()).every((outcome) => outcome === 'no error');
          if (isWarm) await fixture.until(succeed);
          const [host, address] = [fixture.hosts[at]!, fixture.network.addresses[at]!];
          fixture.isolateBroker(host);
          fixture.network.cut('web', address);
          for (const other of fixture.network.addresses)
            if (other !== address) fixture.network.cutForwarding(address, other);
          const startMs = fixture.nowMs;
          await fixture.until(succeed);
          // The controller needs up to 9 s to replace a leader.
          expect(fixture.nowMs - startMs).to.be.below(15_000);
          for (let round = 0; round < 10; round++)
            expect(await callAll()).to.deep.equal(calls.map(() => 'no error'));
        }, OPTIONS));

  for (const isWarm of [true, false])
    it(`soon avoid a broker that only they cannot reach${isWarm ? ' any more' : ''}`, async () => {
      for (const at of [0, 1])
        await ClientFixture.run(async (fixture) => {
          const assignments = [[fixture.hosts[2]!.id]];
          for (const name of range(12)) await fixture.admin.topics.create({ name: `t${name}`, assignments });
          const { brokers, ...options } = fixture.process('web').options;
          const tidemark = connect(brokers, { ...options, sendTimeout: 800 });
          if (isWarm) await tidemark.topic('t0').send(1);
          fixture.network.cut('web', fixture.network.addresses[at]!);
          const outcomes = [];
          for (const name of range(12)) outcomes.push(await failureOf(tidemark.topic(`t${name}`).send(1)));
          expect(new Set(outcomes.slice(6))).to.deep.equal(new Set(['no error']));
        }, OPTIONS);
    });
});

describe('a flow whose commit gets no response', () => {
  it('is not added again if its producer is fenced meanwhile @extended', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.queues.create('jobs', { partitions: 1 });
      let isArmed = true;
      fixture.network.observers.push({
        arrived: (_broker, path) => {
          if (isArmed && path.endsWith('/EndTxn')) fixture.isolate('web');
          return undefined;
        },
      });
      const outcome = failureOf(application(fixture, 'web').addFlow({ queue: 'jobs', data: 1 }));
      await fixture.until(async () => (await fixture.values('jobs')).length > 0);
      isArmed = false;
      const { transactionalId } = (await fixture.admin.transactions.list()).transactions[0]!;
      await using operator = new Producer({
        ...fixture.main.options,
        config: { 'transactional.id': transactionalId },
      });
      await operator.transaction((transaction) => transaction.send({ topic: 'jobs', value: '2' }));
      // The first request times out, so its response is never seen.
      await fixture.pause(35_000);
      fixture.network.heal();
      expect(await outcome).to.include('unknown whether');
      expect(await fixture.values('jobs')).to.deep.equal(['1', '2']);
    }, OPTIONS));
});
