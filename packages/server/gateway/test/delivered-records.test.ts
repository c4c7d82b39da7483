import { expect } from 'chai';
import { DeliveredRecords, type FinishedRecords } from '../src/delivered-records.ts';

const TOPIC = 'orders';

function delivered(...records: readonly (readonly [partition: number, offset: number])[]): DeliveredRecords {
  const all = new DeliveredRecords();
  records.forEach(([partition, offset], at) =>
    all.add({ id: at + 1, at: { topic: TOPIC, partition, offset, leaderEpoch: 0 }, receivedMs: at }),
  );
  return all;
}

const shown = (finished: readonly FinishedRecords[]): readonly string[] =>
  finished.map(({ position, ids }) => `${position.partition}@${position.offset}: ${ids.join()}`);

describe('delivered records of a consumer group', () => {
  it('are finished when all earlier ones of their partition are acknowledged', () => {
    const records = delivered([0, 5], [0, 6], [1, 0], [0, 9]);
    expect(records.acknowledge(2)).to.equal(true);
    expect(records.takeFinished()).to.deep.equal([]);
    records.acknowledge(3);
    expect(shown(records.takeFinished())).to.deep.equal(['1@1: 3']);
    records.acknowledge(1);
    expect(shown(records.takeFinished())).to.deep.equal(['0@7: 1,2']);
    expect(records.oldest?.id).to.equal(4);
    expect(records.acknowledge(1), 'again').to.equal(false);
  });

  it('do not count when their partition is taken away', async () => {
    const records = delivered([0, 0], [0, 1], [1, 0]);
    records.acknowledge(1);
    let isAcknowledged = false;
    const acknowledged = records.whenAcknowledged([{ topic: TOPIC, partition: 0 }]).then(() => {
      isAcknowledged = true;
    });
    await Promise.resolve();
    expect(isAcknowledged).to.equal(false);
    expect(records.remove([{ topic: TOPIC, partition: 0 }])).to.equal(2);
    await acknowledged;
    expect(records.acknowledge(2)).to.equal(false);
    expect(records.takeFinished()).to.deep.equal([]);
  });
});
