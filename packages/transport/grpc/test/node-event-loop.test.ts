import { expect } from 'chai';
import { nodeEventLoop } from '@tidemark/grpc';

describe("Node's event loop", () => {
  it('runs a callback after a long chain of microtasks, and before the next event', async () => {
    const seen: string[] = [];
    const chain = async (): Promise<void> => {
      for (let at = 0; at < 100; at++) await Promise.resolve();
      seen.push('chain');
    };
    nodeEventLoop.nextTurn(() => {
      void chain();
      nodeEventLoop.afterMicrotasks(() => seen.push('after'));
    });
    await new Promise((resolve) => setImmediate(() => resolve(seen.push('event'))));
    expect(seen).to.deep.equal(['chain', 'after', 'event']);
  });
});
