// Only a record that was started uses up an attempt when its member crashes.

import { expect } from 'chai';
import { decodeShareStateRecord, encodeShareStateRecord, type SharePartitionId } from '@tidemark/queue';
import { Fixture } from './fixture.ts';

const REPORTS = { reportsStarts: true };

describe('the records of a member that has crashed', () => {
  it('count only if it has reported their start, whether their locks expire or it leaves', () => {
    for (const crash of [
      (fixture: Fixture) => fixture.pass(30_000),
      (fixture: Fixture) => fixture.partition.memberGone('a', 'lost'),
    ]) {
      const fixture = new Fixture({ deliveryLimit: 2 });
      for (const attempt of [1, 2]) {
        expect(fixture.fetch('a', REPORTS)).equal(attempt === 1 ? '0-9 #1' : '0-2 #1, 3-3 #2, 4-9 #1');
        fixture.say('a', 'start', 3);
        fixture.say('a', 'renew', 0, 9);
        crash(fixture);
      }
      expect(fixture.fetch('a', REPORTS)).equal('0-2 #1, 4-9 #1');
      expect(fixture.partition.droppedCount).equal(1);
    }
  });

  it('keep their only attempt also if the member has closed its session', () => {
    const fixture = new Fixture({ deliveryLimit: 1 });
    expect(fixture.fetch('a')).equal('0-9 #1');
    fixture.partition.memberGone('a', 'closed');
    expect(fixture.fetch('b')).equal('0-0 #1');
    fixture.partition.memberGone('b', 'closed');
    expect([fixture.fetch('c'), fixture.partition.droppedCount]).deep.equal(['1-1 #1', 1]);
  });

  it('have to be confirmed before they start, and run alone from the third or last attempt on', () => {
    const rules = (deliveryLimit: number): unknown[] => {
      const { partition, time } = new Fixture({ deliveryLimit });
      const batches = [{ firstOffset: 0, lastOffset: 0 }];
      const read = {
        firstOffset: 0,
        endOffset: 1,
        batches,
        maxRecords: 9,
        isExact: false,
        reportsStarts: true,
      };
      return Array.from({ length: deliveryLimit + 1 }, (_, crashes) => {
        const [range] = partition.acquire('a', read, time);
        if (crashes > 0) partition.acknowledge('a', [{ ...range!, types: ['start'] }], time);
        partition.memberGone('a', 'lost');
        return range!.start;
      });
    };
    expect(rules(2)).deep.equal(['report', 'confirm', 'alone']);
    expect(rules(4)).deep.equal(['report', 'confirm', 'confirm', 'alone', 'alone']);
  });

  it('are delivered one by one to members that report no starts, so that only the cause runs out of attempts', () => {
    const fixture = new Fixture({ deliveryLimit: 2, batchSize: 3, logEnd: 3 });
    const deliveries = [];
    for (let fetched = fixture.fetch('a'); fetched !== ''; fetched = fixture.fetch('a')) {
      deliveries.push(fetched);
      if (/^(0-2|1-1)/.test(fetched)) fixture.partition.memberGone('a', 'lost');
      else fixture.say('a', 'accept', Number(fetched[0]));
      expect(fixture.fetch('a', { hasOthers: true })).equal('');
    }
    expect(deliveries).deep.equal(['0-2 #1', '0-0 #1', '1-1 #1', '1-1 #2', '2-2 #1']);
    expect(fixture.partition.droppedCount).equal(1);
  });

  it('are the same for the next leader, also on their last attempt', () => {
    const fixture = new Fixture({ deliveryLimit: 2 });
    fixture.fetch('a', REPORTS);
    fixture.say('a', 'fail', 0, 9);
    fixture.fetch('a', REPORTS);
    fixture.say('a', 'start', 0);
    const id = { groupId: 'g', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 0 } as SharePartitionId;
    const change = fixture.partition.takeChanges(fixture.time)!;
    const { key, value } = encodeShareStateRecord({
      id,
      type: 'update',
      value: { ...change, snapshotEpoch: 0, leaderEpoch: 0 },
    });
    const decoded = decodeShareStateRecord(key, value);
    if (!decoded.ok || decoded.record.type !== 'update') throw new Error('the update is not decoded');
    const next = new Fixture({ deliveryLimit: 2, state: decoded.record.value! });
    next.pass(30_000);
    expect([next.partition.droppedCount, next.fetch('b')]).deep.equal([1, '1-1 #2']);
  });
});
