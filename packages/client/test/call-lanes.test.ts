// The order and the memory limit of the calls that wait in `connect()`.
import { deferred } from '@tidemark/async';
import { expect } from 'chai';
import { CallLanes } from '../src/connect/call-lanes.ts';

describe('lanes of calls', () => {
  it('never fail a call whose work the running one has claimed', async () => {
    const lanes = new CallLanes<number>(40);
    const unblocked = deferred();
    const calls = [0, 1, 2, 3].map((item) => lanes.run('a', 10, () => unblocked.promise, item));
    expect(lanes.claim('a', () => true)).to.deep.equal([1, 2, 3]);
    expect(await lanes.run('b', 10, () => Promise.resolve()).catch(String)).to.include('was not sent');
    unblocked.resolve();
    await Promise.all(calls);
    expect(lanes.isIdle('a')).to.equal(true);
  });

  it('run in order, and fail the newest calls of the longest lane at the limit', async () => {
    const lanes = new CallLanes(50);
    const unblocked = deferred();
    const events: string[] = [];
    const call = (lane: string, name: string, wait?: Promise<unknown>): Promise<unknown> =>
      lanes
        .run(lane, 10, async () => {
          await wait;
          events.push(name);
        })
        .catch(() => events.push(`no space for ${name}`));
    const blocked = [1, 2, 3, 4, 5, 6].map((at) => call('a', `a${at}`, unblocked.promise));
    await Promise.all([call('b', 'b1'), call('b', 'b2')]);
    expect(events.splice(0)).to.have.members([
      'no space for a6',
      'no space for a5',
      'no space for a4',
      'b1',
      'b2',
    ]);
    unblocked.resolve();
    await Promise.all(blocked);
    expect(events).to.deep.equal(['a1', 'a2', 'a3']);
    expect(await lanes.run('a', 50, () => Promise.resolve('all memory is free'))).to.equal(
      'all memory is free',
    );
  });
});
