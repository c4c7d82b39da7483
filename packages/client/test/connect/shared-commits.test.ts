// Concurrent calls of `transaction()` share a commit, but have the outcomes and the order of separate ones.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { application, atDistance, ClientFixture, failureOf, range } from '@tidemark/simulation/fixtures';

async function writer(fixture: ClientFixture) {
  await fixture.admin.topics.create({ name: 'out', partitions: 1, configs: { 'max.message.bytes': '500' } });
  const tidemark = application(fixture, 'writer');
  const topic = tidemark.topic('out');
  return (...values: unknown[]) =>
    failureOf(
      tidemark.transaction((transaction) =>
        values.forEach((value) => void topic.send(value, { transaction })),
      ),
    );
}

describe('transactions that wait for each other', () => {
  it('share a commit in order, and fail only for their own records', () =>
    ClientFixture.run(async (fixture) => {
      const commit = await writer(fixture);
      await Promise.all([commit(1, 2), commit(3), commit(4)]);
      const outcomes = await Promise.all([commit(5), commit(6, 'x'.repeat(600)), commit(7)]);
      expect(outcomes.map((text) => text === 'no error')).to.deep.equal([true, false, true]);
      const records = await fixture.records('out');
      expect(records.map(({ value }) => value).join()).to.equal('1,2,3,4,5,7');
      expect(records[3]!.offset, 'no marker is between the first four').to.equal(3);
    }));

  it('are not repeated when the outcome of their commit is unknown @extended', () =>
    ClientFixture.run(
      async (fixture) => {
        let isArmed = false;
        fixture.network.observers.push({
          arrived: (_broker, path) => {
            if (isArmed && path.endsWith('/EndTxn')) fixture.isolate('writer');
            return undefined;
          },
        });
        const commit = await writer(fixture);
        await commit(1);
        isArmed = true;
        const outcomes = Promise.all([commit(2), commit(3)]);
        // The producer stops waiting for the coordinator after a minute, and the calls have two.
        await fixture.pause(65_000);
        isArmed = false;
        fixture.network.heal();
        for (const outcome of await outcomes) expect(outcome).to.include('unknown whether');
        expect(await fixture.values('out')).to.deep.equal(['1', '2', '3']);
      },
      { maxEvents: 1_000_000 },
    ));

  for (const { outageMs, firstStored } of [
    { outageMs: 3_000, firstStored: 0 },
    { outageMs: 7_000, firstStored: 280 },
  ]) {
    it(
      `catch up with a steady load after an outage of ${outageMs} ms @extended`,
      atDistance(async (fixture) => {
        const { brokers, ...options } = fixture.process('writer').options;
        const tidemark = connect(brokers, { ...options, sendTimeout: 5_000 });
        const topic = tidemark.topic('out', { partitions: 1 });
        const commit = (value: number) =>
          failureOf(tidemark.transaction((transaction) => topic.send(value, { transaction })));
        await commit(-1);
        fixture.isolate('writer');
        void fixture.pause(outageMs).then(() => fixture.network.heal());
        const outcomes = await Promise.all(
          range(500).map((at) => fixture.pause(25 * at).then(() => commit(at))),
        );
        expect([...new Set(outcomes.slice(firstStored))]).to.deep.equal(['no error']);
        fixture.setRoundTrips({});
        const stored = (await fixture.values('out')).slice(1).map(Number);
        expect(stored.filter((at) => !outcomes[at]!.includes('unknown whether'))).to.deep.equal(
          range(500).filter((at) => outcomes[at] === 'no error'),
        );
      }),
    );
  }
});
