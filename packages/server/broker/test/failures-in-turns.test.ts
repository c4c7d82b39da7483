import { EventEmitter } from 'node:events';
import { expect } from 'chai';
import { TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Connection } from '@tidemark/client/internal';
import type { Clock } from '@tidemark/core';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { withFailuresInTurns } from '../src/network/failures-in-turns.ts';

describe('the calls to a node that stops', () => {
  it('fail over several turns and in order, while their data is not delayed', async () => {
    let nowMs = 0;
    const [loop, stream, seen] = [new ManualLoop(), new EventEmitter(), [] as string[]];
    const see = (event: string) => (): void => {
      seen.push(event);
      nowMs += TURN_MS;
    };
    const connection = withFailuresInTurns(
      { stream: () => stream, unary: () => Promise.reject(new Error('lost')) } as unknown as Connection,
      new WorkScheduler({ monotonicMs: () => nowMs } as Clock, loop),
      { owner: 'a', lane: 1 },
    );
    for (const event of ['data', 'error', 'end']) {
      connection.stream({} as never).on(event as 'end', see(event));
      stream.emit(event);
    }
    connection.unary({} as never, {}).catch(see('rejection'));
    while (!loop.isIdle) {
      seen.push('|');
      await loop.turn();
    }
    expect(seen.join(' ')).to.equal('data | error | end | rejection |');
  });
});
