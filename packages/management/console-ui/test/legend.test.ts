import { expect } from 'chai';
import { legendValue } from '../src/pages/overview/legend.ts';

describe('the legend of a chart', () => {
  it('has the total of a line, or its value at one time', () => {
    const line = [2, 40, null, 0];
    const values = (['total', 1, 2, 3] as const).map((at) => legendValue(line, at));
    expect(values).to.deep.equal([42, 40, undefined, 0]);
  });
});
