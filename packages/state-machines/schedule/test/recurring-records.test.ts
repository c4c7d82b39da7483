import { expect } from 'chai';
import { orders, record, Schedules, START_MS } from './schedules.ts';

// The tests begin at 22:13:20 UTC.

const deliveredAt = ({ topic }: Schedules): readonly string[] =>
  topic.records.map(({ text, atMs }) => `${text} ${atMs / 1_000}`);

describe('recurring records', () => {
  it('are delivered each time, in order with other records', () => {
    const schedules = new Schedules();
    expect(schedules.repeat('report', '0/10 * * * * ?')).to.equal('ok');
    schedules.accept(record(4, 9_000), record(5, 10_000), record(6, 10_001), record(7, 25_000));
    schedules.pass(30_000);
    expect(deliveredAt(schedules)).to.deep.equal([
      ...['r4 9', 'r5 10', 'report 10', 'r6 10.001'],
      ...['report 20', 'r7 25', 'report 30'],
    ]);
  });

  it('are delivered once after an outage, and then at the next time', () => {
    const schedules = new Schedules();
    schedules.repeat('report', '0/10 * * * * ?');
    schedules.accept(record(3, 5_000), record(4, 33_000));
    schedules.nowMs = 47_000;
    const after = schedules.failedOver();
    after.pass(5_000);
    expect(deliveredAt(after)).to.deep.equal(['r3 47', 'report 47', 'r4 47', 'report 50']);
  });

  it('are delivered once if the coordinator fails before the delivery is recorded', () => {
    const before = new Schedules();
    before.repeat('report', '0/10 * * * * ?');
    before.commitsAtOnce = false;
    before.pass(10_000);
    before.commit();
    before.deliver(true);
    before.compact();
    const after = before.failedOver();
    after.deliver();
    after.pass(10_000);
    expect(deliveredAt(after)).to.deep.equal(['report 10', 'report 20']);
  });

  it('keep their last run through a change, compaction and failover, until they are cancelled', () => {
    const before = new Schedules();
    before.repeat('report', '0/10 * * * * ?');
    before.pass(25_000);
    before.repeat('report', '@daily');
    before.compact();
    const after = before.failedOver();
    expect(after.shard.listRecurring(orders)).to.deep.equal(before.shard.listRecurring(orders));
    expect(after.shard.listRecurring(orders)[0]!.lastMs).to.equal(START_MS + 20_000);
    after.send({ type: 'cancelRecurring', destination: orders, name: 'report' });
    after.repeat('report', '@daily');
    expect(after.shard.listRecurring(orders)[0]!.lastMs).to.equal(undefined);
  });

  it('can be replaced and cancelled', () => {
    const schedules = new Schedules();
    schedules.repeat('report', '0/10 * * * * ?');
    schedules.repeat('report', '25 * * * * ?');
    schedules.repeat('other', '0/10 * * * * ?');
    expect(schedules.responseText({ type: 'cancelRecurring', destination: orders, name: 'other' })).to.equal(
      'CANCELLED',
    );
    expect(schedules.responseText({ type: 'cancelRecurring', destination: orders, name: 'other' })).to.equal(
      'NOT_FOUND',
    );
    expect(schedules.shard.listRecurring(orders).map(({ name }) => name)).to.deep.equal(['report']);
    schedules.compact();
    const after = schedules.failedOver();
    after.pass(66_000);
    expect(deliveredAt(after)).to.deep.equal(['report 5', 'report 65']);
  });

  it('keep a time that is due when they are replaced', () => {
    const schedules = new Schedules();
    for (const name of ['same', 'content', 'times']) schedules.repeat(name, '0/10 * * * * ?');
    schedules.repeat('last', '30 13 22 14 11 ? 2023');
    schedules.nowMs = 11_000;
    schedules.repeat('same', '0/10 * * * * ?');
    schedules.repeat('content', '0/10 * * * * ?', 'new content');
    schedules.repeat('times', '35 * * * * ?');
    expect(schedules.repeat('last', '30 13 22 14 11 ? 2023')).to.equal('ok');
    schedules.compact();
    const after = schedules.failedOver();
    after.pass(4_000);
    expect([...deliveredAt(after)].sort()).to.deep.equal([
      'last 11',
      'new content 11',
      'same 11',
      'times 11',
      'times 15',
    ]);
  });

  it('do not repeat a time when they are declared after the clock was set back', () => {
    const before = new Schedules();
    before.repeat('report', '0/10 * * * * ?');
    before.pass(10_000);
    before.nowMs = 9_000;
    const after = before.failedOver();
    after.repeat('report', '0/10 * * * * ?');
    after.pass(11_000);
    expect(deliveredAt(after)).to.deep.equal(['report 10', 'report 20']);
  });

  it('are removed after their last time', () => {
    const schedules = new Schedules();
    schedules.repeat('once', '30 13 22 14 11 ? 2023');
    schedules.pass(20_000);
    expect(deliveredAt(schedules)).to.deep.equal(['once 10']);
    expect(schedules.shard.listRecurring(orders)).to.deep.equal([]);
  });

  it('are rejected if their expression never fires, or without a valid name', () => {
    expect(new Schedules().repeat('never', '0 0 12 30 2 ?')).to.equal('INVALID_REQUEST');
    expect(new Schedules().repeat('', '0 0 12 * * ?')).to.equal('INVALID_REQUEST');
    expect(new Schedules().repeat('x'.repeat(250), '0 0 12 * * ?')).to.equal('INVALID_REQUEST');
  });
});
