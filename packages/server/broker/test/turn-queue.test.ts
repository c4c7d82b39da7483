import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { TurnQueue } from '../src/network/turn-queue.ts';

describe('the messages of local calls', () => {
  it('run in order, and leave the event loop to other work in between', async () => {
    const queue = new TurnQueue();
    const numbers = [...Array(100).keys()];
    const ran: number[] = [];
    for (const number of numbers) queue.add(() => ran.push(number));
    await nextTurn();
    expect(ran).to.have.length(32);
    await new Promise<void>(queue.add);
    expect(ran).to.deep.equal(numbers);
  });
});
