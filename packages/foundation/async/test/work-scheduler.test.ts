// The scheduler on an event loop that the test turns by hand, with work that takes a known time.

import { expect } from 'chai';
import {
  ACCEPTING_TURN_MS,
  BUSY_TURN_MS,
  CATCH_UP_MS,
  LONG_TURN_MS,
  MAX_ACCEPTING_MS,
  MAX_BLOCKED_MS,
  MAX_CATCH_UP_TURNS,
  MAX_QUEUE_MS,
  TURN_MS,
  WorkScheduler,
  type Flow,
  type Priority,
} from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { FREE_PART, MAX_FREE_MS } from '../src/pause-allowance.ts';
import { ManualLoop } from './manual-loop.ts';

const flow = (owner: string, lane: unknown = owner): Flow => ({ owner, lane });
const [HEAVY, LIGHT] = [flow('heavy'), flow('light')];
/** The time that an owner with long work gets for free in ten seconds, because it looks like pauses. */
const FREE_MS = MAX_FREE_MS + 10_000 * FREE_PART;

describe('the work scheduler', () => {
  let nowMs: number;
  let scheduler: WorkScheduler;
  let loop: ManualLoop;
  let ticks: (() => void)[];
  let started: string[];
  let refused: string[];

  beforeEach(() => {
    [nowMs, loop, ticks, started, refused] = [0, new ManualLoop(), [], [], []];
    scheduler = new WorkScheduler({ monotonicMs: () => nowMs } as Clock, loop);
  });

  /** Runs one turn, and returns how long it took. */
  function turn(isAccepting = false): number {
    const startMs = nowMs;
    for (const callback of loop.callbacks()) {
      callback(isAccepting);
      while (ticks.length > 0) ticks.shift()!();
    }
    return nowMs - startMs;
  }

  function drain(): void {
    while (!loop.isIdle) turn();
  }

  const work = (name: string, costMs: number) => (): void => {
    started.push(name);
    nowMs += costMs;
  };
  const call = (from: Flow, costMs: number, timeoutMs = Infinity, name = from.owner): void =>
    scheduler.admit(from, 'new', { timeoutMs, start: work(name, costMs), refuse: () => refused.push(name) });
  const count = (names: readonly string[], name: string): number =>
    names.filter((each) => each === name).length;

  /**
   * Keeps one piece of work waiting for ever, like a client that sends its next request after each response.
   */
  function keepBusy(from: Flow, priority: Priority, costMs: number, name = from.owner): void {
    scheduler.enqueue(from, priority, () => {
      work(name, costMs)();
      keepBusy(from, priority, costMs, name);
    });
  }

  it('starts calls at once while the turn has time, and the others in order in later turns', () => {
    for (const name of ['a', 'b', 'c', 'd', 'e']) call(HEAVY, TURN_MS / 2, Infinity, name);
    expect(started).to.deep.equal(['a', 'b']);
    turn();
    expect(started).to.deep.equal(['a', 'b', 'c', 'd']);
    drain();
    call(HEAVY, 0, Infinity, 'f');
    expect(started.join('')).to.equal('abcdef');
  });

  it('keeps every turn short, however many small calls wait', () => {
    for (let at = 0; at < 4_000; at++) call(flow(`owner ${at}`), 0.2);
    while (!loop.isIdle) expect(turn()).to.be.at.most(TURN_MS + 0.21);
    expect(started).to.have.length(4_000);
  });

  it('shortens its turns while it stays behind, and takes a whole burst again afterwards', () => {
    for (let at = 0; at < 200; at++) scheduler.enqueue(HEAVY, 'new', work('a', 1));
    expect(Array.from({ length: 5 }, () => turn())).to.deep.equal([
      TURN_MS,
      TURN_MS,
      TURN_MS,
      BUSY_TURN_MS,
      BUSY_TURN_MS,
    ]);
    drain();
    for (let at = 0; at < TURN_MS; at++) call(HEAVY, 1);
    expect(scheduler.waitingCount).to.equal(0);
  });

  it('charges no owner for the events between two turns', () => {
    loop.nextTurn(() => scheduler.enqueue(LIGHT, 'new', work('light', 1)));
    call(HEAVY, 0);
    turn();
    nowMs += 100;
    for (let at = 0; at < 50; at++) scheduler.enqueue(HEAVY, 'new', work('heavy', 1));
    scheduler.enqueue(LIGHT, 'new', work('next', 1));
    drain();
    expect(started.indexOf('next')).to.be.below(5);
  });

  it('does not delay a light owner or the opening of streams for a pause during their work', () => {
    const PAUSE_MS = 200;
    for (let lane = 0; lane < 50; lane++) keepBusy(flow('heavy', lane), 'new', 0.5);
    for (const priority of ['new', 'opening'] as const) {
      for (const untilMs = nowMs + 10_000; nowMs < untilMs;) turn();
      started = [];
      scheduler.enqueue(LIGHT, priority, work('paused', PAUSE_MS));
      scheduler.enqueue(LIGHT, priority, work('next', 0.5));
      while (!started.includes('next')) turn();
      expect(started.indexOf('next') - started.indexOf('paused'), priority).to.be.below(PAUSE_MS / 2);
    }
  });

  it('does not delay a connection because the process has waited for the CPU during its work', () => {
    const LANES = 50;
    let stolenMs = 0;
    const withCpuTime = Object.assign(loop, { cpuMs: () => nowMs - stolenMs });
    scheduler = new WorkScheduler({ monotonicMs: () => nowMs } as Clock, withCpuTime);
    for (let lane = 0; lane < LANES; lane++) keepBusy(flow('heavy', lane), 'new', 0.5);
    scheduler.enqueue(HEAVY, 'new', () => {
      stolenMs = 2 * MAX_FREE_MS;
      work('interrupted', 0.5 + stolenMs)();
    });
    scheduler.enqueue(HEAVY, 'new', work('next', 0.5));
    while (!started.includes('next')) turn();
    expect(started.indexOf('next') - started.indexOf('interrupted')).to.be.below(2 * LANES);
  });

  it('reports a long turn while work arrives in it, but not the time between two turns', () => {
    let reportCount = 0;
    scheduler.onLongTurn(() => (reportCount += 1));
    for (let at = 0; at < 10; at++, nowMs += 10 * LONG_TURN_MS) {
      call(HEAVY, 1);
      drain();
    }
    expect(reportCount).to.equal(0);
    for (let at = 0; at <= 30; at++, nowMs += LONG_TURN_MS / 10) call(HEAVY, 0);
    expect(reportCount).to.equal(3);
  });

  it('counts the time of the microtasks of a piece of work', () => {
    for (let at = 0; at < 3; at++) scheduler.enqueue(HEAVY, 'new', () => ticks.push(work('a', TURN_MS)));
    turn();
    expect(started).to.have.length(1);
  });

  it('ends a turn although work keeps adding work that takes no time', () => {
    keepBusy(HEAVY, 'begun', 0);
    turn();
    expect(started).to.have.length(1);
  });

  it('gives owners equal time, whatever the cost of their work and the number of their connections', () => {
    for (let lane = 0; lane < 50; lane++) keepBusy(flow('heavy', lane), 'new', 20);
    for (let at = 0; at < 20; at++) keepBusy(LIGHT, 'new', 0.5);
    while (nowMs < 10_000) turn();
    expect(count(started, 'light') * 0.5).to.be.closeTo((10_000 - FREE_MS) / 2, 100);
  });

  it('starts the steps of a light call one after the other, although each takes several quanta', () => {
    for (let lane = 0; lane < 50; lane++) keepBusy(flow('heavy', lane), 'new', 1);
    for (let at = 0; at < 5; at++) turn();
    scheduler.enqueue(LIGHT, 'new', () => {
      work('headers', 4)();
      scheduler.enqueue(LIGHT, 'new', work('request', 4));
    });
    while (!started.includes('request')) turn();
    expect(started[started.indexOf('headers') + 1]).to.equal('request');
  });

  it('gives no more time to an owner that sends one request at a time', () => {
    for (let at = 0; at < 2_000; at++) scheduler.enqueue(HEAVY, 'new', work('heavy', 1));
    const send = (): void =>
      scheduler.enqueue(LIGHT, 'new', () => {
        work('light', 4)();
        // The next request arrives when the owner's place in the round has passed.
        scheduler.enqueue(flow(''), 'begun', send);
      });
    send();
    while (nowMs < 2_000) turn();
    expect(count(started, 'light') * 4).to.be.at.most(count(started, 'heavy') + 20);
  });

  it('gives the connections of one owner equal time', () => {
    for (let at = 0; at < 1_000; at++) scheduler.enqueue(flow('all', 1), 'new', work('heavy', 1));
    scheduler.enqueue(flow('all', 2), 'new', work('light', 1));
    turn();
    expect(started.indexOf('light')).to.equal(1);
  });

  it('starts urgent work within a turn, but does not let it lock out new calls', () => {
    for (let at = 0; at < 1_000; at++) scheduler.enqueue(HEAVY, 'new', work('new', 1));
    for (let at = 0; at < 3; at++) turn();
    for (let at = 0; at < 20; at++) keepBusy(HEAVY, 'urgent', 1, 'urgent');
    started = [];
    turn();
    expect(started.indexOf('urgent')).to.be.within(0, 1);
    while (started.length < 900) turn();
    expect(count(started, 'new')).to.be.closeTo(450, 5);
  });

  it('keeps its full rate at five times its capacity, refuses on arrival, and serves a light caller', () => {
    const waits: number[] = [];
    let [offered, lateRefusals] = [0, 0];
    while (nowMs < 20_000) {
      for (; offered < 5 * nowMs + 1; offered++) {
        const arrivedMs = nowMs;
        scheduler.admit(flow('heavy', offered % 4), 'new', {
          timeoutMs: 2_000,
          start: (waitedMs) => void (waits.push(waitedMs), (nowMs += 1)),
          refuse: () => void (lateRefusals += nowMs > arrivedMs ? 1 : 0),
        });
      }
      call(LIGHT, 0.1, 2_000);
      if (turn() === 0) nowMs += 1;
    }
    expect(waits.length).to.be.above(19_000);
    expect(Math.max(...waits)).to.be.below(700);
    expect([lateRefusals, refused.length]).to.deep.equal([0, 0]);
    const { refusedCount } = scheduler.totals;
    expect(scheduler.recentLoad).to.deep.include({
      isOverloaded: true,
      refusedCount,
      owners: [{ owner: 'heavy', share: 1 }],
    });
    expect(refusedCount).to.be.closeTo(80_000, 1_500);
  });

  it('does not start a call that has waited for half of its timeout', () => {
    call(HEAVY, 1_001, Infinity, 'slow');
    nowMs = TURN_MS;
    call(LIGHT, 0, 2_000, 'hurried');
    call(LIGHT, 0, Infinity, 'patient');
    nowMs += 1_001;
    drain();
    expect([started, refused]).to.deep.equal([['slow', 'patient'], ['hurried']]);
  });

  it('refuses a call without a deadline only behind an old or very long queue', () => {
    call(HEAVY, TURN_MS);
    for (let at = 0; at < 16; at++) call(HEAVY, 0);
    nowMs += MAX_QUEUE_MS;
    call(HEAVY, 0);
    expect(refused).to.deep.equal([]);
    nowMs += 1;
    call(HEAVY, 0);
    expect(refused).to.deep.equal(['heavy']);
    for (let at = 0; at < 10_000; at++) call(LIGHT, 0);
    call(flow('other'), 0);
    expect([scheduler.waitingCount, count(refused, 'other')]).to.deep.equal([4_097, 0]);
  });

  it('lets a call that blocks its connection join an older queue, and refuses it after its own wait', () => {
    const blocking = (from: Flow, name: string): void => {
      const refuse = () => refused.push(name);
      scheduler.admit(from, 'new', {
        timeoutMs: 30_000,
        blocksConnection: true,
        start: work(name, 0),
        refuse,
      });
    };
    call(HEAVY, TURN_MS);
    for (let at = 0; at < 16; at++) call(HEAVY, 0);
    blocking(HEAVY, 'old');
    blocking(LIGHT, 'light');
    nowMs += MAX_QUEUE_MS + 1;
    blocking(HEAVY, 'new');
    nowMs += MAX_BLOCKED_MS - MAX_QUEUE_MS;
    expect(refused).to.deep.equal([]);
    blocking(HEAVY, 'hopeless');
    expect(refused).to.deep.equal(['hopeless']);
    drain();
    expect(refused).to.deep.equal(['hopeless', 'old']);
    expect(started).to.include.members(['light', 'new']);
  });

  it('keeps the queue of blocked connections long at twice its capacity, and refuses on arrival', () => {
    const timeoutMs = 2_000;
    const waitsMs = { started: [] as number[], refused: [] as number[] };
    for (let offered = 0; nowMs < 20_000; turn()) {
      for (const untilMs = nowMs; offered <= 2 * untilMs + TURN_MS; offered++) {
        const arrivedMs = nowMs;
        const note = (list: number[]) => arrivedMs > 5_000 && list.push(nowMs - arrivedMs);
        const start = (): void => {
          note(waitsMs.started);
          nowMs += 1;
        };
        const refuse = () => note(waitsMs.refused);
        scheduler.admit(HEAVY, 'new', { timeoutMs, blocksConnection: true, start, refuse });
      }
    }
    expect(Math.min(...waitsMs.started)).to.be.above(timeoutMs / 3);
    expect(new Set(waitsMs.refused)).to.deep.equal(new Set([0]));
  });

  it('does not spend a turn on the expired calls of blocked connections', () => {
    const refuse = (): void => void (nowMs += 1);
    const blocking = (timeoutMs: number): void =>
      scheduler.admit(HEAVY, 'new', { timeoutMs, blocksConnection: true, start: work('fresh', 1), refuse });
    call(HEAVY, TURN_MS);
    for (let at = 0; at < 4 * TURN_MS; at++) blocking(100);
    for (let at = 0; at < 4 * TURN_MS; at++) blocking(30_000);
    nowMs += 100;
    // The first turn catches up.
    turn();
    turn();
    expect(count(started, 'fresh')).to.equal(TURN_MS);
  });

  it('limits an owner that uses a new lane for each call, and admits the others meanwhile', () => {
    call(HEAVY, TURN_MS);
    for (let lane = 0; lane < 20_000; lane++) call(flow('heavy', lane), 0);
    for (let at = 0; at < 100; at++) call(LIGHT, 0);
    expect([scheduler.waitingCount, count(refused, 'light')]).to.deep.equal([8_292, 0]);
  });

  it('gives the work for many owners as much time as all their calls together', () => {
    for (let at = 0; at < 300; at++) keepBusy(flow(`owner ${at}`), 'new', 1, 'call');
    for (let at = 0; at < 20; at++) keepBusy(flow(''), 'begun', 1, 'round');
    while (started.length < 1_000) turn();
    expect(count(started, 'round')).to.be.closeTo(500, 10);
  });

  it('refuses no caller with a short queue, however slow the node has been', () => {
    call(HEAVY, TURN_MS);
    for (let at = 0; at < 16; at++, nowMs += 50) call(LIGHT, 0, 2_000);
    drain();
    expect([count(started, 'light'), refused]).to.deep.equal([16, []]);
  });

  it('does not delay the calls of a light owner for the begun work and the new streams of a heavy one', () => {
    for (let lane = 0; lane < 50; lane++) {
      keepBusy(flow('heavy', lane), 'begun', 1);
      keepBusy(flow('heavy', lane), 'new', 20);
      keepBusy(flow('heavy', lane), 'opening', 20, 'opening');
    }
    const waits: number[] = [];
    while (nowMs < 10_000) {
      scheduler.enqueue(LIGHT, 'new', (waitedMs) => waits.push(waitedMs));
      turn();
    }
    expect(Math.max(...waits)).to.be.below(50);
    expect(count(started, 'opening') * 20).to.be.within(10_000 / 9 - 50, 10_000 / 9 + FREE_MS / 2);
  });

  describe('if most of the cost of a write comes after its start', () => {
    const STAGES = 4;
    const STAGE_MS = 3;
    const LIGHT_TURNS = 12;

    /** A write takes 1 ms to start, and `STAGE_MS` in each of the next turns, outside the scheduler. */
    function run(durationMs: number) {
      const [stages, lightMs]: [number[], number[]] = [Array.from({ length: STAGES }, () => 0), []];
      for (let lane = 0; lane < 64; lane++) keepBusy(flow('heavy', lane), 'new', 1);
      while (nowMs < durationMs) {
        const arrivedMs = nowMs;
        let turnsLeft = Infinity;
        scheduler.enqueue(LIGHT, 'new', () => (turnsLeft = LIGHT_TURNS));
        for (; turnsLeft > 0; turnsLeft--) {
          const before = started.length;
          turn();
          stages.unshift(started.length - before);
          stages.pop();
          for (const writes of stages) nowMs += writes * STAGE_MS;
        }
        lightMs.push(nowMs - arrivedMs);
      }
      return { lightMs, busyMs: started.length * (1 + STAGES * STAGE_MS) };
    }

    it('finishes the many turns of a light write within a second, and loses no time', () => {
      const { lightMs, busyMs } = run(20_000);
      expect(Math.max(...lightMs.slice(1))).to.be.below(600);
      expect(busyMs).to.be.at.least(nowMs);
    });

    it('leaves out only the new work of the longest queues, and only for a few turns in a row', () => {
      for (let at = 0; at < 1_000; at++) scheduler.enqueue(HEAVY, 'new', work('heavy', 1));
      turn();
      for (let at = 0; at < MAX_CATCH_UP_TURNS; at++) {
        started = [];
        for (const priority of ['urgent', 'begun'] as const)
          scheduler.enqueue(HEAVY, priority, work(priority, 1));
        for (let each = 0; each < 5; each++) scheduler.enqueue(LIGHT, 'new', work('light', 1));
        nowMs += CATCH_UP_MS + 1;
        turn();
        expect([count(started, 'heavy'), started.length]).to.deep.equal([0, 7]);
      }
      nowMs += CATCH_UP_MS + 1;
      turn();
      expect(count(started, 'heavy')).to.equal(TURN_MS);
    });

    it('starts the work of the longest queue again after one short turn', () => {
      for (let at = 0; at < 1_000; at++) scheduler.enqueue(HEAVY, 'new', work('heavy', 1));
      turn();
      nowMs += CATCH_UP_MS + 1;
      expect([turn(), turn()]).to.deep.equal([0, TURN_MS]);
    });
  });

  describe('while connections wait to be accepted', () => {
    it('starts only the work of light owners, and the work that has begun', () => {
      call(LIGHT, 0, Infinity, 'first');
      turn(true);
      for (let at = 0; at < 10; at++) call(HEAVY, 0);
      call(LIGHT, 0);
      for (const priority of ['urgent', 'begun', 'opening'] as const)
        scheduler.enqueue(HEAVY, priority, work(priority, 0));
      turn(true);
      expect(started).to.have.members(['first', 'light', 'urgent', 'begun']);
      turn();
      expect([count(started, 'heavy'), count(started, 'opening')]).to.deep.equal([10, 1]);
    });

    it('keeps the turns short, however many light owners wait', () => {
      for (let at = 0; at < 100; at++) scheduler.enqueue(flow(`owner ${at}`), 'new', work('light', 1));
      expect([turn(true), turn()]).to.deep.equal([ACCEPTING_TURN_MS, TURN_MS]);
    });

    it('starts the handshake of a connection that has lost its address, and so its owner', () => {
      scheduler.enqueue(flow(''), 'opening', work('handshake', 0));
      turn(true);
      expect(started).to.deep.equal(['handshake']);
    });

    for (const iterationMs of [1, CATCH_UP_MS + 1, MAX_ACCEPTING_MS]) {
      it(`gives the longest queue a few turns, if an iteration takes ${iterationMs} ms`, () => {
        for (let at = 0; at < 4_000; at++) scheduler.enqueue(HEAVY, 'new', work('heavy', 1));
        const pausesMs: number[] = [];
        for (let sinceMs = nowMs; nowMs < 20 * MAX_ACCEPTING_MS; nowMs += iterationMs) {
          const beginMs = nowMs;
          if (turn(true) === 0) continue;
          pausesMs.push(beginMs - sinceMs);
          sinceMs = nowMs;
        }
        expect(pausesMs).to.have.length.above(3);
        const maxMs = MAX_ACCEPTING_MS + MAX_CATCH_UP_TURNS * iterationMs;
        for (const pauseMs of pausesMs) expect(pauseMs).to.be.within(MAX_ACCEPTING_MS, maxMs);
      });
    }
  });

  it('counts prepaid time against the turn', () => {
    const start = (): void => {
      started.push('stream');
      scheduler.prepay(BUSY_TURN_MS / 4);
    };
    for (let at = 0; at < 10; at++)
      scheduler.admit(flow('all', at), 'new', { timeoutMs: Infinity, start, refuse: () => undefined });
    expect(started).to.have.length(4);
    turn();
    expect(started).to.have.length(8);
  });

  it('reports long waits as an overload for up to a minute, with the owners that have used the time', () => {
    scheduler.enqueue(HEAVY, 'new', work('heavy', 3_000));
    turn();
    expect(scheduler.recentLoad.isOverloaded).to.equal(false);
    scheduler.enqueue(HEAVY, 'new', work('heavy', 3_000));
    scheduler.enqueue(LIGHT, 'new', work('light', 2_000));
    drain();
    const owners = [
      { owner: 'heavy', share: 0.75 },
      { owner: 'light', share: 0.25 },
    ];
    expect(scheduler.recentLoad).to.deep.include({ isOverloaded: true, owners });
    nowMs += 60_000;
    expect(scheduler.recentLoad).to.deep.equal({
      isOverloaded: false,
      refusedCount: 0,
      maxWaitMs: 0,
      owners: [],
    });
  });
});
