import { expect } from 'chai';
import { runSeed, shrinkSchedule, type Fault, type FaultSchedule } from '@tidemark/simulation';
import { raftNode, type RaftNodeFaults } from './raft-node.ts';

/** The first violation that a node with `faults` causes, trying `seeds` seeds from 1. */
async function complaints(faults: RaftNodeFaults, seeds: number): Promise<Set<string>> {
  const found = new Set<string>();
  for (let seed = 1; seed <= seeds && found.size === 0; seed++) {
    const { violation } = await runSeed({ seed, factory: raftNode(faults), minEvents: 4_000 });
    if (violation !== undefined) found.add(violation.checker);
  }
  return found;
}

describe('a simulated cluster of minimal nodes', () => {
  it('produces the same trace for the same seed, and another one for another seed @extended', async () => {
    const run = async (seed: number) =>
      (await runSeed({ seed, factory: raftNode(), minEvents: 3_000 })).digest;
    expect(await run(11)).to.equal(await run(11));
    expect(await run(11)).not.to.equal(await run(12));
  });

  it('makes progress under faults, and recovers @extended', async () => {
    for (let seed = 100; seed < 104; seed++) {
      const result = await runSeed({ seed, factory: raftNode() });
      expect(result.violation, `seed ${seed}`).to.equal(undefined);
      expect(result.events).to.be.at.least(20_000);
      expect(result.acknowledged, `seed ${seed}`).to.be.above(100);
      expect(result.reads, `seed ${seed}`).to.be.above(50);
    }
  });

  const mutants: readonly [string, RaftNodeFaults, readonly string[]][] = [
    ['that forget their votes', { votesUnsynced: true }, ['one-vote-per-term', 'election-safety']],
    ['whose leader serves reads without a read barrier', { readsUnconfirmed: true }, ['linearizable-read']],
    ['with different images', { imagesDiffer: true }, ['image-equality']],
  ];
  for (const [name, faults, checkers] of mutants) {
    it(`detects nodes ${name}${faults.votesUnsynced !== true ? '' : ' @extended'}`, async () => {
      const [found] = await complaints(faults, 200);
      expect(checkers).to.include(found);
    });
  }

  it('detects commands that are acknowledged before they are committed @extended', async () => {
    const found = await complaints({ respondsEarly: true }, 50);
    expect([...found]).to.satisfy(
      ([checker]: string[]) => checker === 'acknowledged-command-lost' || checker === 'linearizable-read',
    );
  });

  it('detects topics that were never requested @extended', async () => {
    expect([...(await complaints({ ghosts: true }, 5))]).to.deep.equal(['applied-twice']);
  });

  it('detects a cluster that does not recover @extended', async () => {
    expect([...(await complaints({ deafAfterMs: 1_500 }, 3))]).to.deep.equal(['liveness']);
  });

  it('detects a node that throws', async () => {
    expect([...(await complaints({ throwsAtOffset: 20 }, 3))]).to.deep.equal(['node-failed']);
  });
});

describe('schedule shrinking', () => {
  const fault = (pick: number): Fault => ({ type: 'transfer', atMs: pick * 100, forMs: 80, pick });
  const schedule: FaultSchedule = {
    faults: Array.from({ length: 20 }, (_, at) => fault(at)),
    durationMs: 9_000,
  };

  it('keeps only the necessary faults, and shortens the run', async () => {
    const needs = ({ faults }: FaultSchedule): boolean =>
      [3, 17].every((pick) => faults.some((one) => one.pick === pick));
    const { schedule: smaller, runs } = await shrinkSchedule(schedule, 'liveness', (candidate) =>
      Promise.resolve(needs(candidate) ? 'liveness' : undefined),
    );
    expect(smaller.faults.map(({ pick }) => pick)).to.deep.equal([3, 17]);
    expect(smaller.durationMs).to.be.below(2_100);
    expect(runs).to.be.at.most(60);
  });

  it('rejects a smaller schedule that causes another violation', async () => {
    const { schedule: same } = await shrinkSchedule(schedule, 'liveness', () =>
      Promise.resolve('image-equality'),
    );
    expect(same).to.equal(schedule);
  });
});
