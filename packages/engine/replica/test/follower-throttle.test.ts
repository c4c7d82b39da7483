// A follower that exceeds its replication quota pauses as long as the rate requires, and continues early if
// the limit is removed.

import { expect } from 'chai';
import { at, FollowingFixture } from './following-fixture.ts';

async function pausing() {
  const { scene, leader, log, replica } = await FollowingFixture.begun();
  scene.quota.setRate(1, scene.clock.monotonicMs());
  await scene.respond(replica, leader, 1);
  expect(log.nextOffset).to.equal(10);
  const close = (): Promise<void> => {
    replica.end();
    return scene.close();
  };
  return { scene, close, pauseMs: scene.quota.waitMs(scene.clock.monotonicMs()) };
}

describe('a follower above its replication quota', () => {
  it('fetches again after its pause', async () => {
    const { scene, close, pauseMs } = await pausing();
    expect(pauseMs).to.be.above(60_000);
    await scene.clock.advance(pauseMs - 1000);
    expect(scene.requested).to.have.length(1);
    await scene.clock.advance(1000);
    expect(scene.requested.at(-1)?.position.fetchOffset).to.equal(at(10));
    await close();
  });

  for (const [what, bytesPerSecond] of [
    ['removed', Infinity],
    ['raised', 1_000_000],
  ] as const) {
    it(`fetches again soon after the limit was ${what}`, async () => {
      const { scene, close } = await pausing();
      scene.quota.setRate(bytesPerSecond, scene.clock.monotonicMs());
      await scene.clock.advance(1000);
      expect(scene.requested.at(-1)?.position.fetchOffset).to.equal(at(10));
      await close();
    });
  }
});
