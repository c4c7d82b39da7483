import { expect } from 'chai';
import { Deadlines, PROGRESS_BYTES } from '../src/deadlines.ts';

describe('Deadlines', () => {
  /**
   * Takes longer than the timeout. Timers fire in order, so the load of the machine does not change the
   * outcome.
   */
  const transfer = (bytesPerStep: number): Promise<string> =>
    new Deadlines(100, 'late')
      .run(
        ({ onTransferred }) =>
          new Promise<string>((resolve) => {
            const startMs = performance.now();
            const timer = setInterval(() => {
              onTransferred(bytesPerStep);
              if (performance.now() - startMs < 120) return;
              clearInterval(timer);
              setTimeout(resolve, 1, 'done');
            }, 1);
          }),
      )
      .catch(String);

  it('lets a slow transfer finish, but not a trickle', async () => {
    expect(await Promise.all([transfer(PROGRESS_BYTES), transfer(1)])).to.deep.equal(['done', 'Error: late']);
  });
});
