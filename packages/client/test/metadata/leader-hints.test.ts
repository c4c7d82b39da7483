import { expect } from 'chai';
import { createWiring } from '../../src/settings/client-settings.ts';
import { quiet } from '../fakes/test-clock.ts';
import { startFixture } from '../fixture.ts';

describe('the leader hints of one response', () => {
  it('apply at once, and reach each listener as one change', async () => {
    const fixture = await startFixture(2);
    const { metadata, connections } = createWiring({
      brokers: fixture.cluster.bootstrap,
      clock: fixture.clock,
    });
    try {
      fixture.cluster.addTopic('wide', 50);
      const { id: topicId, partitions } = await metadata.waitForTopic('wide', 60_000);
      let changes = 0;
      metadata.onChange(() => changes++);
      for (const leaderEpoch of [7, 8]) {
        for (const partition of partitions.keys())
          metadata.learnLeader({ topic: 'wide', topicId, partition }, { leaderId: 2, leaderEpoch });
        expect(metadata.partition('wide', 49)).to.include({ leaderId: 2, leaderEpoch });
        await quiet();
      }
      expect(changes).to.equal(2);
    } finally {
      metadata.close();
      connections.close();
      await fixture.stop();
    }
  });
});
