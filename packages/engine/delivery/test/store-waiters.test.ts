import { expect } from 'chai';
import { failure } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { StoreWaiters } from '../src/share-partition/store-waiters.ts';

const MOVED = failure('NOT_LEADER_OR_FOLLOWER');

describe('the callers that wait for a write of a share partition', () => {
  const oneOfEach = (waiters: StoreWaiters) =>
    Promise.all([waiters.add('events'), waiters.add('both'), waiters.add('state')]);

  it('succeed with their events if those are enough, although the leader has moved before it stored the state', async () => {
    const waiters = new StoreWaiters(new ManualClock(), 1_000);
    const written = oneOfEach(waiters);
    waiters.begin();
    const later = oneOfEach(waiters);
    waiters.close(MOVED);
    waiters.finish('events');
    expect(await written).to.deep.equal([undefined, undefined, MOVED]);
    expect(await later).to.deep.equal([MOVED, MOVED, MOVED]);
  });

  it('all fail if the events cannot be written', async () => {
    const waiters = new StoreWaiters(new ManualClock(), 1_000);
    const written = oneOfEach(waiters);
    waiters.begin();
    waiters.finish(MOVED);
    expect(await written).to.deep.equal([MOVED, MOVED, MOVED]);
  });
});
