// respond-ahead.test.ts in `quorum` shows what a node sends in a long turn. This test shows that it does so.
import { mock } from 'node:test';
import { expect } from 'chai';
import { LONG_TURN_MS } from '@tidemark/async';
import { DiskWatchdog } from '../../../../packages/engine/node/src/disk/disk-watchdog.ts';
import { ClientFixture } from '../fixtures/client-fixture.ts';
import { contextsOf } from '../fixtures/plain-caller.ts';

describe('a node whose clients keep one turn of the event loop going', () => {
  it('responds to probes from within that turn', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.list();
      await fixture.pause(100);
      const { metadata, scheduler } = contextsOf(fixture)[0]!;
      const { clock } = fixture.hosts[0]!.node!.serving!.env;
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

describe('a node whose event loop is late without any client', () => {
  /** Returns how often the node responds ahead during `work`, while it is on time and after one delay. */
  async function responsesAhead(fixture: ClientFixture, work: () => Promise<unknown>): Promise<number[]> {
    const { listening, reachability } = contextsOf(fixture)[0]!.metadata;
    const respondAhead = mock.method(reachability, 'respondAhead');
    await work();
    const onTime = respondAhead.mock.callCount();
    const delayedMs = listening.delayedMs + LONG_TURN_MS;
    Object.defineProperty(listening, 'delayedMs', { value: delayedMs });
    await work();
    return [onTime, respondAhead.mock.callCount()];
  }

  it('responds to probes when it handles a message of another node', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.list();
      const silentDisk = mock.method(
        DiskWatchdog.prototype,
        'watch',
        <T>(_name: string, _path: string, result: T) => result,
      );
      const counts = await responsesAhead(fixture, () => fixture.pause(500)).finally(() =>
        silentDisk.mock.restore(),
      );
      expect(counts).to.deep.equal([0, 1]);
    }));

  it('responds to probes when a disk operation returns', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.list();
      for (const host of fixture.hosts) fixture.isolateBroker(host);
      expect(await responsesAhead(fixture, () => fixture.pause(3_000))).to.deep.equal([0, 1]);
    }));
});
