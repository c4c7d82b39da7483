import { expect } from 'chai';
import { FIRST_INTERNAL_PRODUCER_ID } from '@tidemark/core';
import { LOST_EPOCHS, unusedLeaderEpoch, unusedProducerId } from '../src/unused-numbers.ts';

const NOW_MS = Date.UTC(2030, 0, 1);

describe('unused leader epochs and producer IDs', () => {
  it('are above those of an earlier start from the same metadata', () => {
    expect(unusedLeaderEpoch(3, NOW_MS + 500)).to.be.above(unusedLeaderEpoch(3, NOW_MS));
    expect(unusedProducerId(0, NOW_MS + 1)).to.be.at.least(unusedProducerId(0, NOW_MS) + 1_000);
  });

  it('differ between two starts while they are ahead of the clock', () => {
    const restored = unusedLeaderEpoch(3, NOW_MS) + LOST_EPOCHS;
    expect(unusedLeaderEpoch(restored, NOW_MS + 5_000)).not.to.equal(unusedLeaderEpoch(restored, NOW_MS));
  });

  it('do not follow a clock that is decades off', () => {
    for (const year of [1970, 2100])
      expect(unusedLeaderEpoch(3, Date.UTC(year, 0, 1))).to.be.within(4, 2_000);
  });

  it('stay in their range through a million restarts in 2056', () => {
    let [epoch, producerId] = [0, 0];
    for (let restart = 0; restart < 1e6; restart++) {
      const wallMs = Date.UTC(2056, 0, 1) + 100 * restart;
      epoch = unusedLeaderEpoch(epoch + 1, wallMs);
      producerId = unusedProducerId(producerId + 1_000, wallMs);
    }
    expect(epoch).to.be.below(2 ** 31);
    expect(producerId).to.be.below(FIRST_INTERNAL_PRODUCER_ID);
  });
});
