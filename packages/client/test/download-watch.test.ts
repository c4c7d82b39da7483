import { expect } from 'chai';
import { SilenceTimer } from '@tidemark/async';
import { SimClock } from '@tidemark/simulation';
import { watchDownload } from '../src/connection/download-watch.ts';

describe('the timer for a response', () => {
  it('waits while a large message arrives, but not for pings', async () => {
    const clock = new SimClock();
    let bytes = 1_000_000;
    let endedMs: number | undefined;
    const timer = new SilenceTimer({
      clock,
      intervalMs: 1_000,
      hasProgressed: watchDownload({ connectionBytes: () => bytes }),
      onLost: () => (endedMs = clock.monotonicMs()),
    });
    for (const arrived of [10_000, 10_000, 17, 17]) {
      bytes += arrived;
      await clock.advance(1_000);
    }
    timer.cancel();
    expect(endedMs).to.equal(3_000);
  });
});
