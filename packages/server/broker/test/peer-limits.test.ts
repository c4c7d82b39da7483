// Followers must be able to receive every message that a leader can create, regardless of the limits for
// client requests.

import { expect } from 'chai';
import { ThreeNodes } from '../../../transport/net/test/peer-scenario.ts';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { createListenerMemoryPools } from '../src/listeners/listeners.ts';
import { largestPeerMessageBytes, peerQueueBytes } from '../src/network/peer-limits.ts';
import { testConfig } from './harness.ts';

const MIB = 1024 * 1024;

const settings = {
  'a small limit for client requests': {
    'socket.request.max.bytes': 2 * MIB,
  },
  'a large limit for replication': { 'replica.fetch.response.max.bytes': 80 * MIB },
  'large batches': { 'message.max.bytes': 90 * MIB, 'max.inflated.batch.bytes': 90 * MIB },
} as const;

describe('the largest message of a leader', () => {
  it('does not shrink with the limit for requests, because larger batches may be stored', () => {
    const lowered = testConfig('/nowhere', { 'socket.request.max.bytes': String(2 * MIB) });
    expect(largestPeerMessageBytes(lowered)).to.equal(largestPeerMessageBytes(testConfig('/nowhere')));
  });

  for (const [what, changes] of Object.entries(settings)) {
    it(`reaches the follower with ${what} @extended`, async () => {
      const strings = Object.entries(changes).map(([name, value]) => [name, String(value)]);
      const config = testConfig('/nowhere', Object.fromEntries(strings) as Record<string, string>);
      const three = await ThreeNodes.start({
        maxQueuedBytes: peerQueueBytes(config),
        maxMessageBytes: largestPeerMessageBytes(config),
        received: createListenerMemoryPools(config, new TestMemory(1).node).PEER,
      });
      const [leader, follower] = three.nodes;
      const arrived = new Promise<number>((resolve) => {
        follower.onMessage(({ payload }) => resolve(payload.length));
      });
      const bytes =
        config.get('replica.fetch.response.max.bytes') - 1 + config.get('message.max.bytes') + 1000;
      expect(leader.sendBulk(follower.self, [new Uint8Array(bytes)])).to.equal(true);
      expect(await arrived).to.equal(bytes);
      await three.close();
    });
  }
});
