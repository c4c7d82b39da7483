import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect } from 'chai';
import { AcceptQueue } from '../src/accept-queue.ts';

describe("the estimated wait in a listener's queue", () => {
  /** Accepts one connection in each iteration, as Node does, and returns the waits. */
  async function acceptAt(queue: AcceptQueue, ...timesMs: number[]): Promise<number[]> {
    const waitsMs = [];
    for (const timeMs of timesMs) {
      waitsMs.push(queue.onAccepted(timeMs));
      await nextIteration();
    }
    return waitsMs;
  }

  it('grows until the queue is full, and then follows the rate of accepting', async () => {
    const waitsMs = await acceptAt(new AcceptQueue(3), 100, 110, 120, 130, 140, 141, 142, 143);
    expect(waitsMs).to.deep.equal([0, 10, 20, 30, 30, 21, 12, 3]);
  });

  it('begins anew after an iteration without a connection', async () => {
    const queue = new AcceptQueue(3);
    await acceptAt(queue, 100, 110, 120, 130);
    await nextIteration();
    expect(await acceptAt(queue, 500, 510)).to.deep.equal([0, 10]);
  });
});
