import { expect } from 'chai';
import { InvariantViolation } from '@tidemark/core';
import { SimClock, SimPrng, Trace } from '@tidemark/simulation';

describe('SimClock', () => {
  it('advances only when told to, by exactly that time', async () => {
    const clock = new SimClock({ wallMs: 1_000_000 });
    const ran: number[] = [];
    for (const delayMs of [10, 5, 10, 20]) clock.setTimer(delayMs, () => ran.push(clock.monotonicMs()));
    await clock.advance(4.5);
    expect(ran).to.deep.equal([]);
    await clock.advance(5.5);
    expect(ran).to.deep.equal([5, 10, 10]);
    expect([clock.monotonicMs(), clock.wallMs(), clock.pending]).to.deep.equal([10, 1_000_010, 1]);
  });

  it('completes promise chains of any length before the next event', async () => {
    const clock = new SimClock();
    const log: string[] = [];
    const chain = async (name: string, length: number): Promise<void> => {
      for (let link = 0; link < length; link++) await Promise.resolve();
      log.push(name);
    };
    clock.setTimer(1, () => void chain('first', 5_000));
    clock.setTimer(1, () => void chain('second', 1));
    await clock.advance(1);
    expect(log).to.deep.equal(['first', 'second']);
  });

  it('detects work that can never finish', async () => {
    const clock = new SimClock();
    const forever = new Promise<void>(() => undefined);
    const outcome: unknown = await clock.settle(forever).catch((error: unknown) => error);
    expect(outcome).to.be.instanceOf(InvariantViolation);
    expect(String(outcome)).to.contain('deadlock');
  });

  it('returns the result of the work, and advances days of virtual time quickly', async () => {
    const clock = new SimClock();
    const later = (delayMs: number): Promise<void> =>
      new Promise((resolve) => clock.setTimer(delayMs, resolve));
    const week = 7 * 24 * 60 * 60 * 1000;
    expect(await clock.settle(later(week).then(() => clock.monotonicMs()))).to.equal(week);
    const failed = clock.settle(later(1).then(() => Promise.reject(new Error('planted'))));
    expect(String(await failed.catch((error: unknown) => error))).to.contain('planted');
  });

  it('limits the number of events if a timer keeps rescheduling itself', async () => {
    const clock = new SimClock();
    const again = (): void => void clock.setTimer(1, again);
    again();
    expect(String(await clock.runUntilIdle(1_000).catch((error: unknown) => error))).to.contain('idle');
    expect(clock.monotonicMs()).to.equal(1_000);
  });

  it('changes the wall clock without affecting timers', async () => {
    const clock = new SimClock({ wallMs: 1_000_000 });
    let ranAt = -1;
    clock.setTimer(10, () => (ranAt = clock.wallMs()));
    clock.jumpWall(-500_000);
    await clock.runUntilIdle();
    expect([ranAt, clock.monotonicMs()]).to.deep.equal([500_010, 10]);
  });
});

describe('SimPrng', () => {
  it('returns the same numbers for a seed, in all versions', () => {
    const prng = new SimPrng(1);
    const drawn = Array.from({ length: 4 }, () => prng.uint32());
    expect(drawn).to.deep.equal(
      Array.from(
        { length: 4 },
        (
          (again) => () =>
            again.uint32()
        )(new SimPrng(1)),
      ),
    );
    // Seeds of fixed bugs must always reproduce the same run.
    expect(drawn).to.deep.equal(DRAWN_FROM_SEED_1);
  });

  it('forks independent streams', () => {
    const streams = [new SimPrng(1), new SimPrng(1).fork('a'), new SimPrng(1).fork('b'), new SimPrng(2)];
    expect(new Set(streams.map((prng) => prng.uint32())).size).to.equal(4);
    expect(new SimPrng(1).fork('a').uint32()).to.equal(new SimPrng(1).fork('a').uint32());
  });
});

const DRAWN_FROM_SEED_1 = [393288148, 2174103013, 3814759091, 2092745082];

describe('Trace', () => {
  it('distinguishes events, their order and their number', () => {
    const digest = (...events: readonly string[]): string => {
      const trace = new Trace();
      for (const event of events) trace.note(event);
      return trace.digest;
    };
    const digests = [[], ['a'], ['b'], ['a', 'b'], ['b', 'a'], ['ab'], ['a', 'a']].map((events) =>
      digest(...events),
    );
    expect(new Set(digests).size).to.equal(digests.length);
    expect(digest('a', 'b'))
      .to.equal(digest('a', 'b'))
      .and.to.match(/^[0-9a-f]{16}$/);
  });

  it('keeps the last events for failure messages', () => {
    const trace = new Trace();
    for (let event = 0; event < 100; event++) trace.note('event', event);
    expect(trace.tail()).to.have.length(64);
    expect([trace.tail()[0], trace.tail()[63]]).to.deep.equal(['event 36', 'event 99']);
  });
});
