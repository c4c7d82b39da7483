import { expect } from 'chai';
import { scenarioForSeed, runSeed } from '@tidemark/simulation';
import { raftNode } from './raft-node.ts';

describe('schedule and loads drawn from a seed', () => {
  it('reproduce the run when passed explicitly @extended', async () => {
    const seed = 5;
    const own = await runSeed({ seed, factory: raftNode(), minEvents: 3_000 });
    const given = await runSeed({ seed, ...scenarioForSeed(seed), factory: raftNode(), minEvents: 3_000 });
    expect([given.digest, given.events]).to.deep.equal([own.digest, own.events]);
  });

  it('are part of the result', async () => {
    const { schedule, loads } = await runSeed({ seed: 6, factory: raftNode(), minEvents: 3_000 });
    expect({ schedule, loads }).to.deep.equal(scenarioForSeed(6));
  });
});
