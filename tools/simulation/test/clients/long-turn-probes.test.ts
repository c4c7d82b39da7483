// respond-ahead.test.ts in `quorum` shows what a node sends in a long turn. This test shows that it does so.
import { mock } from 'node:test';
import { expect } from 'chai';
import { LONG_TURN_MS } from '@tidemark/async';
import { ClientFixture } from './client-fixture.ts';
import { contextsOf } from './plain-caller.ts';

describe('a node whose clients keep one turn of the event loop going', () => {
  it('responds to probes from within that turn', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.list();
      await fixture.pause(100);
      const { clock, metadata, scheduler } = contextsOf(fixture)[0]!;
      const respondAhead = mock.method(metadata.reachability, 'respondAhead');
      const startMs = clock.monotonicMs();
      const counts = [0, LONG_TURN_MS - 1, LONG_TURN_MS].map((elapsedMs) => {
        const now = mock.method(clock, 'monotonicMs', () => startMs + elapsedMs);
        scheduler.mayStart({ owner: 'shop', lane: 1 }, 'new');
        now.mock.restore();
        return respondAhead.mock.callCount();
      });
      expect(counts).to.deep.equal([0, 0, 1]);
    }));
});
