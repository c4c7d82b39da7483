import { expect } from 'chai';
import fc from 'fast-check';
import { SimClock } from '@tidemark/simulation';
import { TrafficMeter } from '../src/traffic/traffic-meter.ts';
import { TrafficTable } from '../src/traffic/traffic-table.ts';
import { TrafficWindow } from '../src/traffic/traffic-window.ts';

describe('TrafficWindow', () => {
  it('averages the last 60 s, with a precision of one slot', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(40_000), fc.nat(1000)), { minLength: 1, maxLength: 50 }),
        fc.nat(100_000),
        (steps, pauseMs) => {
          const window = new TrafficWindow();
          const events: { readonly atMs: number; readonly bytes: number }[] = [];
          let nowMs = 1_000_000;
          for (const [stepMs, bytes] of steps) {
            nowMs += stepMs;
            window.addIn(bytes, 1, nowMs);
            events.push({ atMs: nowMs, bytes });
          }
          nowMs += pauseMs;
          const within = (ms: number): number =>
            events.filter(({ atMs }) => atMs > nowMs - ms).reduce((sum, { bytes }) => sum + bytes, 0);
          expect(window.bytes(nowMs)).to.be.at.least(within(60_000)).and.at.most(within(70_001));
        },
      ),
    );
  });

  it('counts bytes and records separately, in each direction', () => {
    const window = new TrafficWindow();
    window.addIn(600, 6, 10_000);
    window.addOut(1200, 12, 10_000);
    expect(window.rates(9000, 15_000)).to.deep.equal({
      bytesInPerSecond: 100,
      recordsInPerSecond: 1,
      bytesOutPerSecond: 200,
      recordsOutPerSecond: 2,
    });
    // Directly after startup, the average is taken over at least one second.
    expect(window.rates(10_000, 10_000).bytesInPerSecond).to.equal(600);
  });
});

describe('TrafficTable', () => {
  it('keeps the busiest entries while clients invent new names', () => {
    const table = new TrafficTable<string>(10);
    let nowMs = 0;
    for (let at = 0; at < 1000; at++) {
      nowMs += 100;
      table.window('User:ann', 'loader', nowMs)?.addIn(100, 1, nowMs);
      table.window('User:eve', `made-up-${at}`, nowMs)?.addIn(99, 1, nowMs);
      expect(table.size).to.be.at.most(10);
    }
    const loader = [...table.entries()].find(({ minor }) => minor === 'loader');
    // The busy entry was never removed, so it still has the traffic of a whole minute.
    expect(loader?.window.bytes(nowMs)).to.be.at.least(60_000);
    expect([...table.entries()]).to.have.length(table.size);
  });

  it('does not grow with topics that come and go', () => {
    const table = new TrafficTable<number>(10_000);
    for (let nowMs = 0; nowMs < 3_600_000; nowMs += 10_000)
      for (const topic of ['orders', `replies-${nowMs}`]) table.window(topic, 0, nowMs)!.addIn(1, 1, nowMs);
    expect(table.size).to.be.below(15);
    expect(table.window('orders', 0, 3_600_000)!.bytes(3_600_000)).to.equal(6);
  });

  it('replaces the least busy entry with a new one when it is full', () => {
    const table = new TrafficTable<number>(4);
    for (const partition of [0, 1, 2, 3]) table.window('old', partition, 0)!.addIn(partition, 1, 0);
    expect(table.window('new', 0, 0)).to.not.equal(undefined);
    expect([...table.entries()].map(({ major, minor }) => `${major}-${minor}`)).to.deep.equal([
      'old-2',
      'old-3',
      'new-0',
    ]);
  });

  it('ignores names longer than 1024 characters', () => {
    const table = new TrafficTable<string>(10);
    expect(table.window('x'.repeat(1025), '', 0)).to.equal(undefined);
    expect(table.window('', 'x'.repeat(1025), 0)).to.equal(undefined);
    expect(table.size).to.equal(0);
  });
});

describe('TrafficMeter', () => {
  it('drops entries after a minute without traffic', async () => {
    const clock = new SimClock();
    const meter = new TrafficMeter(clock);
    meter.of({ principal: 'User:ann', host: '', clientId: 'a' }).appended('orders', 1, 5000, 50);
    await clock.advance(10_000);
    expect(meter.partitions()).to.deep.equal([
      {
        topic: 'orders',
        partition: 1,
        bytesInPerSecond: 500,
        recordsInPerSecond: 5,
        bytesOutPerSecond: 0,
        recordsOutPerSecond: 0,
      },
    ]);
    await clock.advance(70_000);
    expect(meter.partitions()).to.deep.equal([]);
    expect(meter.clients()).to.deep.equal([]);
  });
});
