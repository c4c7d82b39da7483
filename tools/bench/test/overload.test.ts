// The table and the plot of the overload benchmark.
import { expect } from 'chai';
import { overloadPlotScript, renderOverload, type Curve } from '../src/index.ts';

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
