// The search for the capacity, and the table and the plot of the overload benchmark.
import { expect } from 'chai';
import {
  findCapacity,
  findSustainedRate,
  overloadPlotScript,
  renderOverload,
  type Curve,
  type Tally,
} from '../src/index.ts';

const curve = (load: string, system: string, succeeded: readonly number[]): Curve => ({
  load,
  system,
  capacity: 1_000,
  points: succeeded.map((rate, at) => ({
    factor: at + 1,
    offered: 990 * (at + 1),
    succeeded: rate,
    perCpuSecond: rate / 2,
  })),
});

const CURVES = [
  curve('produce', 'Tidemark', [990, 900]),
  curve('transactions', 'Tidemark', [980]),
  curve('produce', 'Kafka', [990, 1_980]),
];

describe('the results of the overload benchmark', () => {
  it('lists the systems of a load together, with the rates that were really offered', () => {
    const rows = renderOverload(CURVES).replace(/ +/g, ' ').trimEnd().split('\n').slice(2);
    expect(rows).to.deep.equal([
      '| produce | Tidemark | 1,000 | 990 of 990 | 900 of 1,980 | 450 |',
      '| produce | Kafka | 1,000 | 990 of 990 | 1,980 of 1,980 | 990 |',
      '| transactions | Tidemark | 1,000 | 980 of 990 | - | - |',
    ]);
  });

  it('plots successful against offered calls, in a panel for each load', () => {
    const script = overloadPlotScript(CURVES, 'overload.svg');
    expect(script).to.include('$data0 << END\n0 0\n990 990\n1980 900\nEND');
    const panels = script.split('\n').filter((line) => line.startsWith('plot '));
    expect(panels.map((line) => line.match(/\$data\d/g))).to.deep.equal([['$data0', '$data2'], ['$data1']]);
  });
});

describe('the search for the capacity', () => {
  const tally = (succeeded: number, offered: number, seconds: number): Tally => ({
    offered: offered * seconds,
    succeeded: succeeded * seconds,
    perSecond: Array.from({ length: seconds }, () => succeeded),
    failures: {},
    cpuSeconds: 0,
  });

  /** The callers in a loop reach 1,000 calls per second. */
  async function search(successesAt: (offered: number) => number, maxOffered = Infinity) {
    let totalSeconds = 0;
    const capacity = await findCapacity(tally(1_000, 1_000, 10), (phase) => {
      const offered = Math.min(maxOffered, 'rate' in phase ? phase.rate : NaN);
      totalSeconds += phase.seconds;
      return Promise.resolve(tally(successesAt(offered), offered, phase.seconds));
    });
    return { ...capacity, totalSeconds };
  }

  it('finds thirty times the rate of the callers in a loop within half a minute', async () => {
    const { rate, isGeneratorLimit, totalSeconds } = await search((offered) => Math.min(offered, 30_000));
    expect([rate, isGeneratorLimit]).to.deep.equal([30_000, false]);
    expect(totalSeconds).to.be.at.most(30);
  });

  it('is not misled by a cluster that collapses above its capacity', async () => {
    const { rate } = await search((offered) => (offered <= 3_500 ? offered : 100));
    expect(rate).to.be.within(3_500 / 1.2, 3_500);
  });

  it('says so if the generator reaches its limit before the cluster', async () => {
    expect(await search((offered) => offered, 5_000)).to.include({ rate: 5_000, isGeneratorLimit: true });
  });

  /** The best seconds of the search had 1,000 successes each. */
  const sustained = (successesAt: (offered: number) => number) =>
    findSustainedRate(1_000, 30, (phase) => {
      const offered = 'rate' in phase ? phase.rate : NaN;
      expect(phase.seconds).to.equal(30);
      return Promise.resolve(tally(successesAt(offered), offered, phase.seconds));
    });

  it('keeps the peak on a steady machine, and takes the average on one whose speed varies', async () => {
    expect(await sustained((offered) => offered)).to.equal(1_000);
    expect(await sustained((offered) => Math.min(offered, 750))).to.equal(750);
  });

  it('does not take a slow collapse at the peak for the sustained rate', async () => {
    expect(await sustained((offered) => (offered <= 800 ? offered : 100))).to.be.within(800 / 1.2, 800);
  });

  it('fails if the cluster sustains less than half of its peak', async () => {
    for (const most of [0, 499])
      expect(await sustained(() => most).catch(String)).to.contain(`sustains only ${most} for 30 s`);
  });
});
