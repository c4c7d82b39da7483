import { expect } from 'chai';
import { SimPrng } from '../src/ports/sim-prng.ts';
import { FinalAudit } from '../src/restores/final-audit.ts';
import { RestoreSteps } from '../src/restores/restore-steps.ts';
import { RestoreWorld } from '../src/restores/restore-world.ts';
import { RestoreCommands } from '../src/restores/restore-commands.ts';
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

  it('leave a deleted topic to its copy in another cluster, until the operator has removed both @extended', async () => {
    const world = new RestoreWorld(scenarioOf(1, []));
    const [{ bucket }, prng] = [world.contents, new SimPrng(1)];
    const steps = new RestoreSteps(world, prng);
    await steps.begin();
    await steps.take({ kind: 'write', seed: 1, pauseMs: 700 });
    const [source, copy] = [world.sites[0]!, world.startSite('copy', prng)];
    const { prefix } = source.partitions[0]!.remote!;
    await new RestoreCommands(world, copy, prng).restore(prefix, 't', false);
    await world.clock.advance(700);

    for (const { history } of source.partitions) history.release(() => true);
    await world.clock.settle(source.submit({ type: 'deleteTopics', topics: [{ name: 't' }] }));
    await new FinalAudit(world).run();
    expect(world.violations.first?.what).to.equal(undefined);
    expect(bucket.keys(`${prefix}0/segments/`)).not.to.deep.equal([]);

    copy.crash('lost');
    for (const key of bucket.keys('copy/')) bucket.delete(key);
    await new RestoreCommands(world, source, prng).deleteDoubtful('t');
    expect(bucket.keys(prefix)).to.deep.equal([]);
  });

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
