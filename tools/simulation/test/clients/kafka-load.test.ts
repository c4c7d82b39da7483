import { expect } from 'chai';
import { scenarioForSeed } from '@tidemark/simulation';
import { runProduction } from '../../src/cluster/production-run.ts';

describe('Kafka clients in a simulated cluster @extended', () => {
  it('write, read and commit through faults, and behave identically with the same seed', async () => {
    const seed = 1;
    const drawn = scenarioForSeed(seed, 'never', 'kafka').loads;
    const loads = {
      ...drawn,
      groups: { ...drawn.groups, groups: 1 },
      kafka: { ...drawn.kafka!, producers: 2, pauseMs: 100, newTopics: 1, transactors: 1, faultPauseMs: 300 },
    };
    const crash = {
      type: 'crash',
      victims: 'leader',
      mode: 'nothing',
      atMs: 1_200,
      forMs: 100,
      pick: 1,
    } as const;
    const run = () =>
      runProduction({ seed, loads, schedule: { faults: [crash], durationMs: 2_500 }, minEvents: 0 });
    const [first, second] = [await run(), await run()];
    expect(first.violation).to.equal(undefined);
    expect(first.records).to.be.above(50);
    expect(first.recordsRead).to.be.at.least(first.records);
    expect(first.commits).to.be.above(0);
    expect([first.digest, first.events]).to.deep.equal([second.digest, second.events]);
  });
});
