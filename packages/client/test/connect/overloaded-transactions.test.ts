// An application calls `transaction()` at a fixed rate, whatever becomes of its earlier calls.
import { expect } from 'chai';
import { connect, type Tidemark } from '@tidemark/client';
import { atDistance, failureOf, range, type ClientFixture } from '@tidemark/simulation/fixtures';

const TICK_MS = 50;

function writer(fixture: ClientFixture, sendTimeout: number): Tidemark {
  const { brokers, ...options } = fixture.process('writer').options;
  return connect(brokers, { ...options, sendTimeout });
}

/** Makes `perTick` calls in each tick after a first call for the setup, and returns their outcomes. */
async function offer(
  fixture: ClientFixture,
  { ticks, perTick }: { ticks: number; perTick: number },
  call: (at: number) => Promise<unknown>,
): Promise<string[]> {
  await call(0);
  // A busy process handles each response late, which has the same effect as a long round trip.
  fixture.setRoundTrips({ clientMs: 300 });
  const outcomes: Promise<string>[] = [];
  for (const tick of range(ticks)) {
    for (const at of range(perTick)) outcomes.push(failureOf(call(tick * perTick + at)));
    await fixture.pause(TICK_MS);
  }
  return Promise.all(outcomes);
}

describe('transactions that arrive faster than their commits end @extended', () => {
  it(
    'share larger commits',
    atDistance(async (fixture) => {
      const tidemark = writer(fixture, 4_000);
      const topic = tidemark.topic('out', { partitions: 1 });
      const outcomes = await offer(fixture, { ticks: 80, perTick: 200 }, (at) =>
        tidemark.transaction((transaction) => topic.send(at, { transaction })),
      );
      expect([...new Set(outcomes)]).to.deep.equal(['no error']);
    }),
  );

  it(
    'fail without an attempt if they are late, so that no commit times out',
    atDistance(async (fixture) => {
      const tidemark = writer(fixture, 2_400);
      const queue = tidemark.queue('jobs', { partitions: 1 });
      // A commit contains each job ID only once, so it takes at most ten of these transactions.
      const outcomes = await offer(fixture, { ticks: 400, perTick: 4 }, (at) =>
        tidemark.transaction((transaction) => queue.add(at, { id: `job-${at % 10}`, transaction })),
      );
      // The last calls are left out, because they are tried as soon as no newer ones wait.
      const steady = outcomes.slice(400, 1_200);
      const failures = steady.filter((outcome) => outcome !== 'no error');
      expect(steady.length - failures.length, 'successes in 10 s').to.be.at.least(130);
      expect(failures.filter((failure) => !failure.includes('nothing was sent'))).to.deep.equal([]);
    }),
  );
});
