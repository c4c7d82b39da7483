import { expect } from 'chai';
import { runRestores } from '../src/restores/restore-run.ts';
import type { RestoreScenario, StepKind } from '../src/restores/restore-options.ts';

/** Each step has time to take effect. */
const scenarioOf = (brokers: number, kinds: readonly StepKind[]): RestoreScenario => ({
  brokers,
  partitions: 1,
  steps: kinds.map((kind, at) => ({ kind, seed: at, pauseMs: 700 })),
});

const stories: Readonly<Record<string, RestoreScenario>> = {
  'a start from older volumes': scenarioOf(1, [
    'write',
    'back-up',
    'write',
    'roll-back',
    'write',
    'recreate-topic',
  ]),
  'a copy that runs beside its original': scenarioOf(1, [
    'write',
    'back-up',
    'start-copy',
    'write',
    'delete-records',
    'write',
  ]),
  'a recovery with older metadata': scenarioOf(2, [
    'write',
    'back-up',
    'write',
    'recover-quorum',
    'read',
    'detach',
  ]),
};

describe('simulated clusters that share a bucket', () => {
  for (const [name, scenario] of Object.entries(stories)) {
    it(`keep the last copy of each record after ${name}`, async () => {
      const { violation, work } = await runRestores(1, scenario);
      expect(violation).to.equal(undefined);
      expect(work.records).to.be.above(5);
    });
  }

  it('produce the same trace for the same seed @extended', async () => {
    const [first, second] = [await runRestores(3), await runRestores(3)];
    expect([first.digest, first.events]).to.deep.equal([second.digest, second.events]);
  });

  for (let seed = 1; seed <= 10; seed++) {
    it(`pass all checks with seed ${seed} @extended`, async () => {
      expect((await runRestores(seed)).violation).to.equal(undefined);
    });
  }
});
