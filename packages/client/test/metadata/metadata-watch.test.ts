import { EventEmitter } from 'node:events';
import { expect } from 'chai';
import { MetadataWatch } from '../../src/metadata/metadata-watch.ts';
import { seededRandom, TestClock } from '../fakes/test-clock.ts';

describe('MetadataWatch', () => {
  it('stays open for a holder that arrives while the watch is about to end', () => {
    const clock = new TestClock();
    const stream = Object.assign(new EventEmitter(), { write: () => true, cancel: () => undefined });
    const watch = new MetadataWatch({
      open: () => stream as never,
      clock,
      random: seededRandom(),
      nextAddress: () => 'broker:9290',
      addressCount: () => 1,
      topics: () => [],
      onMetadata: () => undefined,
    });
    watch.keep();
    stream.emit('data', { metadata: {} });
    const release = watch.hold(false);
    clock.advance(60_000);
    expect(watch.isLive).to.equal(true);
    release();
    clock.advance(1);
    expect([watch.isLive, clock.pending]).to.deep.equal([false, 0]);
  });
});
