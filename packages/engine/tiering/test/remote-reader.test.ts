import { expect } from 'chai';
import { Sleeper } from '@tidemark/async';
import { BufferPool, type Offset } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { SimClock } from '@tidemark/simulation';
import { BlockCache } from '../src/read/block-cache.ts';
import type { LocatedBlock } from '../src/read/remote-catalog.ts';
import { RemoteReader } from '../src/read/remote-reader.ts';
import { TransferQuota } from '../src/transfer-quota.ts';

describe('a fetch that waits for a download', () => {
  it('is woken when a prefetch delivers its block, and does not download it again', async () => {
    const clock = new SimClock();
    const sleeper = new Sleeper(clock);
    const downloaded: string[] = [];
    const store = {
      get: (key: string, _at: number, _length: number, bytes: Uint8Array) => {
        downloaded.push(key);
        return Promise.resolve(bytes.fill(0));
      },
    };
    // The cache has room for one block.
    const blocks = new BlockCache(store as never, clock, 10, new TransferQuota(sleeper), new BufferPool());
    const blockAt = (baseOffset: number): LocatedBlock => ({
      key: `from ${baseOffset}`,
      baseOffset,
      endOffset: baseOffset + 5,
      position: 0,
      sizeBytes: 10,
      maxTimestampMs: 0,
      aborted: [],
      crc: crc32c(new Uint8Array(10)),
    });
    const catalog = {
      async *blocks() {
        await sleeper.sleep(1_000);
        yield [blockAt(5)];
      },
    };
    const image = () => ({ remoteTopic: () => ({ prefix: 'topic/' }) });
    const reader = new RemoteReader({
      blocks,
      maxRunBytes: 10,
      catalog,
      sleeper,
      image,
      onFatal: (cause: unknown) => expect.fail(String(cause)),
    } as never);

    const read = reader.tryRead(
      { partition: 0, state: { thinningCount: 0 } } as never,
      7 as Offset,
      { maxBytes: 100 } as never,
    );
    let isWoken = false;
    if ('download' in read) void read.download.then(() => (isWoken = true));
    for (const baseOffset of [0, 5, 10]) {
      blocks.release(await blocks.load('topic/0/0', [blockAt(baseOffset)], 10, true));
      await clock.advance(1);
      expect(isWoken, `after the block from ${baseOffset}`).to.equal(baseOffset >= 5);
    }
    await clock.advance(5_000);
    expect(downloaded).to.deep.equal(['from 0', 'from 5', 'from 10']);
  });
});
