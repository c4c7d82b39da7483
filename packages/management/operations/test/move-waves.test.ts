import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { startMovesInWaves } from '../src/moves/partition-moves.ts';

describe('moves that start in waves', () => {
  /** Returns the calls: the number of moves that start, and `list` for a look at the running ones. */
  async function callsFor(moves: number, abortAtCall = Infinity): Promise<(number | string)[]> {
    const calls: (number | string)[] = [];
    const interruption = new AbortController();
    const note = (call: number | string): void => {
      if (calls.push(call) === abortAtCall) interruption.abort();
    };
    const cluster = {
      reassignPartitions: (wave: readonly object[]) => {
        note(wave.length);
        return Promise.resolve(wave);
      },
      listPartitionReassignments: () => {
        note('list');
        return Promise.resolve(calls.length === 2 ? ['still moving'] : []);
      },
    };
    const plan = Array.from({ length: moves }, (_, partition) => ({ topic: 't', partition, replicas: [4] }));
    const { started } = await startMovesInWaves({ cluster } as unknown as Admin, plan, interruption.signal);
    expect(started).to.equal(moves);
    return calls;
  }

  it('wait for the previous wave', async () => {
    expect(await callsFor(20)).to.deep.equal([8, 'list', 'list', 8, 'list', 4]);
  });

  it('all start when the caller is interrupted', async () => {
    expect(await callsFor(600, 1)).to.deep.equal([50, 550]);
  });
});
