// Formatting the results of the scaling benchmark.
import { expect } from 'chai';
import { plotScript, renderSeries, type Series } from '@tidemark/bench';

const series: Series = {
  name: 'Partitions: an example',
  size: 'PARTITIONS',
  columns: ['CPU-%', 'RSS-MB'],
  plotted: [0],
  lines: [
    { size: 1, figures: [0, 120.4] },
    { size: 1_000, figures: [2.345, 300] },
  ],
};

describe('scaling benchmark', () => {
  it('shows a line per size', () => {
    expect(renderSeries(series)).to.equal(
      ['PARTITIONS  CPU-%  RSS-MB', '1           0.00   120', '1000        2.35   300', ''].join('\n'),
    );
  });

  it('draws zeros on a logarithmic axis as 0.01', () => {
    const script = plotScript([series], 'out.svg');
    expect(script).to.include('1 0.01 120.4');
    expect(script).to.include('set output "out.svg"');
    expect(script).to.include('using 1:2 with linespoints');
    expect(script).to.not.include('using 1:3');
  });
});
