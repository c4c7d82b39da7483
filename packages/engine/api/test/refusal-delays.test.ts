// How long refusals take, on simulated time.
import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';
import { ANONYMOUS_CALLER } from '../src/access/caller.ts';
import { RefusalDelays } from '../src/quotas/refusal-delays.ts';
import type { ApiCall } from '../src/request.ts';

describe('repeated refusals', () => {
  let clock: SimClock;
  let delays: RefusalDelays;
  beforeEach(() => {
    clock = new SimClock();
    delays = new RefusalDelays(clock);
  });

  async function refuse(host = 'a', fields: Partial<ApiCall> = {}, name = 'JoinGroup'): Promise<number> {
    const call = {
      caller: { ...ANONYMOUS_CALLER, host },
      isClosed: false,
      onEnd: () => undefined,
      ...fields,
    };
    const startedMs = clock.monotonicMs();
    await clock.settle(delays.delay(name, call as ApiCall));
    return clock.monotonicMs() - startedMs;
  }

  async function refuseOften(): Promise<number[]> {
    const timesMs = [];
    for (let count = 0; count < 9; count++) timesMs.push(await refuse());
    return timesMs;
  }

  it('take longer and longer for one client and request, until they stop for a while', async () => {
    expect(await refuseOften()).to.deep.equal([0, 0, 0, 100, 200, 400, 800, 1_000, 1_000]);
    expect([await refuse('b'), await refuse('a', {}, 'CreateTopics')]).to.deep.equal([0, 0]);
    await clock.advance(10_000);
    expect(await refuse()).to.equal(0);
  });

  it('are sent before the deadline, and do not hold up the next request or an ended call', async () => {
    await refuseOften();
    const soon = (listener: () => void): void => void clock.setTimer(5, listener);
    expect(await refuse('a', { deadlineMs: clock.monotonicMs() + 400 })).to.equal(200);
    expect(await refuse('a', { onNextRequest: soon })).to.equal(5);
    expect(await refuse('a', { onEnd: soon })).to.equal(5);
    expect(clock.pending).to.equal(0);
  });

  it('are remembered for a limited number of clients @extended', async () => {
    await refuseOften();
    for (let host = 0; host < 4_096; host++) await refuse(`${host}`);
    expect(await refuse()).to.equal(0);
  });

  it('slow down a client that asks for memory without a pause, but not its other requests', () =>
    ClientFixture.run(
      async (fixture) => {
        const { topics } = fixture.admin;
        await topics.create({ name: 'orders', partitions: 1 });
        let count = 0;
        for (const endMs = fixture.nowMs + 5_000; fixture.nowMs < endMs; count++)
          expect(await failureOf(topics.create({ name: 'large', partitions: 500 }))).to.include(
            'state.max.bytes',
          );
        expect(count).to.be.within(8, 30);
        const startedMs = fixture.nowMs;
        await topics.create({ name: 'small', partitions: 1 });
        expect(fixture.nowMs - startedMs).to.be.below(500);
      },
      { brokerSettings: [`state.max.bytes=${1024 * 1024}`], maxEvents: 2_000_000 },
    ));
});
