// Large requests must not keep the event loop from other connections.

import { expect } from 'chai';
import { LargeRequestScheduler } from '../src/server/large-request-scheduler.ts';

describe('turns of large requests', () => {
  it('come one at a time, and let others run in between', async () => {
    const turns = new LargeRequestScheduler();
    const seen: string[] = [];
    turns.wait(() => {
      seen.push('first');
      setImmediate(() => seen.push('other'));
    });
    await new Promise<void>((resolve) => {
      turns.wait(() => {
        seen.push('second');
        resolve();
      });
    });
    expect(seen).to.deep.equal(['first', 'other', 'second']);
  });
});
