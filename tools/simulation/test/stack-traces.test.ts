import { expect } from 'chai';
import { describeError, withoutStackFrames } from '../src/ports/stack-traces.ts';

const FRAME = 'stack-traces.test.ts';

describe('stack traces in a simulation', () => {
  it('have no frames for the simulated code, but have them in reports and after the run', async () => {
    const [seen, reported] = await withoutStackFrames(() => {
      const error = new RangeError('too far');
      return Promise.resolve([error.stack, describeError(error)]);
    });
    expect(seen).to.equal('RangeError: too far');
    expect(reported).to.include('RangeError: too far\n').and.include(FRAME);
    expect(new Error('later').stack).to.include(FRAME);
  });

  it('have their frames if the error ends the run', async () => {
    const run = withoutStackFrames(() => Promise.reject(new Error('a bug')));
    expect(await run.catch((error: unknown) => (error as Error).stack)).to.include(FRAME);
  });
});
