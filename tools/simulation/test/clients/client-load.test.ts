import { expect } from 'chai';
import { scenarioForSeed, productionNodes, runSeed } from '@tidemark/simulation';
import { ClientLoad } from '../../src/clients/client-load.ts';
import { runProduction } from '../../src/cluster/production-run.ts';

describe('production clients in a simulated cluster @extended', () => {
  for (const share of ['always', 'connect', 'gateway'] as const)
    it(`finish their work, and behave identically with the same seed: ${share}`, async () => {
      const seed = 2;
      const run = () =>
        runSeed({
          seed,
          factory: productionNodes(seed),
          loads: scenarioForSeed(seed, share).loads,
          minEvents: 3_000,
          clients: (world, options, prng) => new ClientLoad(world, options, prng),
        });
      const first = await run();
      // Failed jobs send stack traces, whose length also differs between two checkouts.
      const { stackTraceLimit } = Error;
      Error.stackTraceLimit = 1;
      const second = await run().finally(() => (Error.stackTraceLimit = stackTraceLimit));
      expect(first.violation).to.equal(undefined);
      if (share === 'always') expect(first.deliveries).to.be.above(50);
      expect([first.digest, first.events]).to.deep.equal([second.digest, second.events]);
    });

  it('survive a flood, and behave identically with the same seed although requests take time', async () => {
    const { loads } = scenarioForSeed(2, 'later', 'overload');
    const schedule = { ...scenarioForSeed(2).schedule, faults: [], durationMs: 1_000 };
    const run = () => runProduction({ seed: 2, schedule, loads, minEvents: 3_000 });
    const [first, second] = [await run(), await run()];
    expect(first.violation).to.equal(undefined);
    expect(first.digest).to.equal(second.digest);
  });
});
