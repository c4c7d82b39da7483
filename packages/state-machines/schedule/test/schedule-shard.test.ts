import type { Offset } from '@tidemark/core';
import { expect } from 'chai';
import { LIMITS, orders, record, Schedules, START_MS } from './schedules.ts';

describe('scheduled records', () => {
  it('are delivered when due, by due time and then by offset', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 300), record(5, 100), record(9, 300), record(12, 0));
    schedules.pass(0);
    expect(schedules.delivered).to.deep.equal(['r12']);
    schedules.pass(99);
    expect(schedules.delivered).to.deep.equal(['r12']);
    schedules.pass(500);
    expect(schedules.topic.records.map(({ text, atMs }) => `${text} ${atMs}`)).to.deep.equal([
      'r12 0',
      'r5 100',
      'r4 300',
      'r9 300',
    ]);
  });

  it('come in several batches if there are many', () => {
    const schedules = new Schedules();
    const records = Array.from({ length: 12 }, (_, offset) => record(offset, 10));
    schedules.accept(...records, record(12, 10, 'x'.repeat(2_000)), record(13, 10));
    schedules.pass(10);
    expect(schedules.delivered).to.have.length(14);
  });

  it('keep their order when the memory of delivered records is freed @extended', () => {
    const schedules = new Schedules(undefined, {
      ...LIMITS,
      maxDeliveryBytes: 100_000,
      maxDeliveryRecords: 500,
    });
    const dueMs = (offset: number): number => 1 + ((offset * 7_919) % 3_000);
    schedules.accept(...Array.from({ length: 3_000 }, (_, offset) => record(offset, dueMs(offset))));
    schedules.nowMs = 2_000;
    schedules.pass(0);
    expect(schedules.delivered).to.have.length(2_000);
    schedules.accept(record(3_000, 2_500));
    expect(schedules.cancel(1)).to.equal('ALREADY_DELIVERED');
    schedules.nowMs = 3_000;
    schedules.pass(0);
    const order = schedules.topic.records.map((each) => each.dueMs);
    expect(order).to.deep.equal([...order].sort((left, right) => left - right));
    expect(order).to.have.length(3_001);
  });

  it('are accepted once if they are sent again', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10), record(5, 20));
    schedules.pass(15);
    schedules.accept(record(4, 10), record(5, 20), record(6, 30));
    schedules.pass(100);
    expect(schedules.delivered).to.deep.equal(['r4', 'r5', 'r6']);
  });

  it('are accepted again at the same offset after an unclean election of the topic', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10), record(5, 50));
    schedules.pass(20);
    schedules.accept(record(4, 60, 'new r4', 1), record(5, 70, 'new r5', 1));
    schedules.pass(100);
    expect(schedules.delivered).to.deep.equal(['r4', 'new r4', 'new r5']);
  });

  it('do not take the offset of a record in delivery, whose payload compaction would then remove', () => {
    const before = new Schedules();
    before.accept(record(4, 10));
    before.commitsAtOnce = false;
    before.pass(10);
    before.commit();
    const reused = record(4, 60, 'new r4', 1);
    const response = before.accept(reused);
    before.commit();
    before.compact();
    const after = before.failedOver();
    after.deliver();
    expect([response, after.accept(reused)]).to.deep.equal(['OFFSET_NOT_AVAILABLE', 'ok']);
    after.pass(100);
    expect(after.delivered).to.deep.equal(['r4', 'new r4']);
  });

  it('are counted while they wait', () => {
    const schedules = new Schedules();
    const accept = (...records: ReturnType<typeof record>[]): unknown =>
      schedules.send({ type: 'accept', destination: orders, records });
    expect(accept(record(1, 10), record(2, 20), record(3, 20))).to.include({ waitingCount: 3 });
    schedules.cancel(3);
    schedules.pass(10);
    expect(accept()).to.include({ waitingCount: 1 });
  });

  it('are counted for each owner', () => {
    const schedules = new Schedules();
    schedules.accept(
      ...['ann', 'ann', 'ann', 'bob'].map((owner, at) => ({
        ...record(at + 1, at % 3 === 0 ? 10 : 50),
        owner,
      })),
    );
    schedules.pass(10);
    expect(schedules.send({ type: 'accept', destination: orders, records: [] })).to.deep.include({
      ownerCounts: [{ owner: 'ann', count: 2 }],
    });
  });

  describe('can be cancelled', () => {
    it('until their delivery begins', () => {
      const schedules = new Schedules();
      schedules.accept(record(4, 10), record(5, 20));
      expect(schedules.cancel(5)).to.equal('CANCELLED');
      expect(schedules.cancel(5)).to.equal('CANCELLED');
      expect(schedules.cancel(6)).to.equal('NOT_FOUND');
      schedules.pass(100);
      expect(schedules.cancel(4)).to.equal('ALREADY_DELIVERED');
      expect(schedules.delivered).to.deep.equal(['r4']);
      expect(schedules.failedOver().cancel(5)).to.equal('CANCELLED');
    });

    it('and are never called delivered when their cancellation is forgotten @extended', () => {
      const before = new Schedules();
      const offsets = Array.from({ length: 2_100 }, (_, at) => 10 + at);
      before.accept(
        record(1, 10),
        record(2, 99),
        ...offsets.map((offset) => record(offset, 99)),
        record(5_000, 10),
      );
      before.pass(10);
      // The highest offset is the oldest cancellation, and the lowest one is the latest.
      for (const offset of [2_109, ...offsets, 2]) before.cancel(offset);
      before.compact();
      const after = before.failedOver();
      expect([2_109, 2_108, 2].map((offset) => after.cancel(offset))).to.deep.equal([
        'CANCELLED',
        'CANCELLED',
        'CANCELLED',
      ]);
      expect([1, 10, 5_000].map((offset) => after.cancel(offset))).to.deep.equal([
        'NOT_WAITING',
        'NOT_WAITING',
        'ALREADY_DELIVERED',
      ]);
    });

    it('but not while the delivery is on its way', () => {
      const schedules = new Schedules();
      schedules.accept(record(4, 10));
      schedules.commitsAtOnce = false;
      schedules.pass(10);
      // The delivery may still be lost, so the response waits for it.
      expect(schedules.cancel(4)).to.equal(undefined);
      schedules.fail();
      expect(schedules.cancel(4)).to.equal(undefined);
      schedules.commit();
      expect(schedules.cancel(4)).to.equal('CANCELLED');
    });
  });

  for (const isRecurring of [false, true]) {
    it(`continue the right ${isRecurring ? 'recurring ' : ''}delivery if only the end of __schedules is compacted`, () => {
      const before = new Schedules();
      if (isRecurring) before.repeat('report', '0/10 * * * * ?');
      else before.accept(record(4, 10_000), record(5, 20_000), record(6, 30_000));
      before.pass(10_000);
      // The next delivery gets a new producer epoch.
      before.topic.lose(1);
      before.pass(10_000);
      before.commitsAtOnce = false;
      before.pass(10_000);
      before.commit();
      expect(before.deliveries).to.have.length(1);
      const { stored: whole, topic, nowMs } = before;
      before.compact(() => true);
      for (const { offset: from } of whole) {
        const stored = whole.filter((each) => each.offset < from || before.stored.includes(each));
        expect(new Schedules({ stored, topic, nowMs }).deliveries).to.deep.equal(before.deliveries);
      }
    });
  }

  it('stay cancelled when __schedules is compacted and they are sent again', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10));
    schedules.cancel(4);
    schedules.compact();
    const after = schedules.failedOver();
    after.accept(record(4, 10), record(5, 10));
    after.pass(100);
    expect(after.delivered).to.deep.equal(['r5']);
  });

  it('can be rescheduled', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10), record(5, 20), record(6, 30));
    expect(schedules.reschedule(4, 25, 'r4')).to.equal('RESCHEDULED');
    expect(schedules.reschedule(6, 15, 'r6')).to.equal('RESCHEDULED');
    schedules.pass(100);
    expect(schedules.delivered).to.deep.equal(['r6', 'r5', 'r4']);
    expect(schedules.reschedule(4, 200, 'r4')).to.equal('ALREADY_DELIVERED');
  });

  it('are listed and delivered in order after compaction has moved a rescheduled one behind others', () => {
    const before = new Schedules();
    before.accept(record(1, 100), record(2, 200), record(3, 300));
    before.reschedule(1, 250, 'r1');
    before.accept(record(4, 50));
    before.compact();
    const after = before.failedOver();
    expect(after.cancel(2)).to.equal('CANCELLED');
    expect(after.shard.list(orders, 0 as Offset, 2).map(({ offset }) => offset)).to.deep.equal([1, 3]);
    after.pass(1_000);
    expect(after.delivered).to.deep.equal(['r4', 'r1', 'r3']);
  });

  // With a linear search for each record, this takes about a minute.
  it('are loaded in linear time if some are out of order @extended', () => {
    const { shard } = new Schedules();
    const count = 300_000;
    for (let at = 0; at < count; at++) {
      // Two of each 10,000 records have changed places.
      const offset = at % 10_000 < 2 ? at ^ 1 : at;
      shard.replay({ type: 'waiting', destination: orders, ...record(offset, at, '') }, at + 1);
    }
    expect(shard.waitingCount).to.equal(count);
    expect(shard.find(orders, 290_000 as Offset)?.storedAt).to.equal(290_002);
    const listed = shard.list(orders, 19_999 as Offset, 4);
    expect(listed.map(({ offset }) => offset)).to.deep.equal([19_999, 20_000, 20_001, 20_002]);
  });

  it('can be listed', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10), record(5, 20), record(6, 30), record(7, 40));
    schedules.cancel(6);
    const listed = schedules.shard.list(orders, record(5, 0).offset, 10);
    expect(listed.map(({ offset }) => offset)).to.deep.equal([5, 7]);
  });

  describe('are delivered once', () => {
    it('if the coordinator fails after the delivery, but before it is recorded', () => {
      const before = new Schedules();
      before.accept(record(4, 10), record(5, 10), record(6, 30));
      before.commitsAtOnce = false;
      before.pass(10);
      before.commit();
      before.deliver(true);
      expect(before.delivered).to.deep.equal(['r4', 'r5']);
      const after = before.failedOver();
      after.deliver();
      after.pass(100);
      expect(after.delivered).to.deep.equal(['r4', 'r5', 'r6']);
    });

    it('if the coordinator fails before the delivery is committed', () => {
      const before = new Schedules();
      before.accept(record(4, 10));
      before.commitsAtOnce = false;
      before.pass(10);
      before.deliver();
      expect(before.delivered).to.deep.equal([]);
      const after = before.failedOver();
      after.pass(10);
      expect(after.delivered).to.deep.equal(['r4']);
    });
  });

  it('are not delivered before the delivery itself is committed', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10));
    schedules.commitsAtOnce = false;
    schedules.pass(10);
    const beginsAt = schedules.stored.at(-1)?.offset ?? 0;
    schedules.shard.committed(beginsAt, { nowMs: 10, timestampMs: START_MS + 10 });
    expect(schedules.deliveries).to.deep.equal([]);
    schedules.commit();
    schedules.deliver();
    expect(schedules.delivered).to.deep.equal(['r4']);
  });

  it('are removed with their topic @extended', () => {
    const schedules = new Schedules();
    schedules.accept(...Array.from({ length: 1_500 }, (_, offset) => record(offset, 10)));
    schedules.repeat('report', '0/10 * * * * ?');
    schedules.cancel(7);
    schedules.commitsAtOnce = false;
    schedules.pass(10);
    schedules.commit();
    schedules.commitsAtOnce = true;
    const forget = { type: 'forget', destination: orders } as const;
    expect(schedules.send(forget)).to.deep.equal({ ok: true, isDone: false });
    expect(schedules.send(forget)).to.deep.equal({ ok: true, isDone: true });
    expect(schedules.cancel(7)).to.equal('NOT_FOUND');
    schedules.pass(10_000);
    schedules.compact();
    // The producer ID is left.
    expect(schedules.stored).to.have.length(1);
    const after = schedules.failedOver();
    after.pass(10_000);
    expect(after.delivered).to.deep.equal([]);
  });

  it('are removed with their topic while a large delivery has begun', () => {
    const schedules = new Schedules(undefined, {
      ...LIMITS,
      maxDeliveryBytes: 100_000,
      maxDeliveryRecords: 1_000,
    });
    schedules.accept(...Array.from({ length: 1_500 }, (_, offset) => record(offset, 10)));
    schedules.commitsAtOnce = false;
    schedules.pass(10);
    schedules.commit();
    schedules.commitsAtOnce = true;
    expect(schedules.send({ type: 'forget', destination: orders })).to.deep.equal({ ok: true, isDone: true });
    schedules.compact();
    expect(schedules.stored).to.have.length(1);
  });

  it('are delivered later if the log of __schedules rejects writes', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10));
    schedules.isFull = true;
    schedules.pass(500);
    expect(schedules.delivered).to.deep.equal([]);
    schedules.isFull = false;
    schedules.pass(1_000);
    expect(schedules.delivered).to.deep.equal(['r4']);
  });

  it('continue after an unclean election has lost earlier deliveries', () => {
    const schedules = new Schedules();
    schedules.accept(record(4, 10), record(5, 20), record(6, 30));
    schedules.pass(20);
    schedules.topic.lose(1);
    schedules.pass(20);
    expect(schedules.delivered).to.deep.equal(['r4', 'r6']);
  });
});
