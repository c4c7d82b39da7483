// Topics that are deleted while the coordinator removes the offsets of another one.
import { expect } from 'chai';
import { Sleeper } from '../../../foundation/async/src/sleeper.ts';
import { ManualClock, settled } from '../../../foundation/async/test/manual-clock.ts';
import { DeletedTopics } from '../src/group/deleted-topics.ts';

describe('a topic that is deleted while the offsets of another one are being removed', () => {
  for (let turns = 0; turns < 6; turns++) {
    it(`also has its offsets removed, ${turns} turns after the first one`, async () => {
      const removed: string[] = [];
      const bugs: unknown[] = [];
      const topics = new DeletedTopics({
        sleeper: new Sleeper(new ManualClock()),
        retryMs: 1_000,
        isActive: () => true,
        forget: ({ name }) => {
          removed.push(name);
          return Promise.resolve(true);
        },
        endOffset: () => 0,
        highWatermark: () => 0,
        onFatal: (cause) => bugs.push(cause),
      });
      topics.add({ name: 'one', id: undefined });
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      topics.add({ name: 'two', id: undefined });
      await settled();
      expect(removed).to.deep.equal(['one', 'two']);
      expect(bugs).to.deep.equal([]);
    });
  }
});
