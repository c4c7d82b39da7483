// The reads of a stream's partitions at a leader on another broker. The test supplies each result.
import { expect } from 'chai';
import { ANONYMOUS_CALLER, MemoryShares } from '@tidemark/api';
import { NodeMemory } from '@tidemark/async';
import type { Clock, TopicId } from '@tidemark/core';
import type { Fetched } from '../../src/records/leader-fetch.ts';
import type { PartitionFeed } from '../../src/records/partition-feed.ts';
import type { ReadingClient } from '../../src/records/reading-client.ts';
import { StreamFetcher } from '../../src/records/stream-fetcher.ts';

const AT_END = { aborted: [], parts: [], sizeBytes: 0, nextOffset: 0, lastStableOffset: 0, leaderEpoch: 0 };
const POSTPONED = { isPostponed: true } as const;
const ignore = (): void => undefined;

class Stream {
  readonly shares: MemoryShares;
  readonly #fetcher: StreamFetcher;
  readonly #reads: { readonly partition: number; readonly resolve: (fetched: Fetched) => void }[] = [];

  /** Starts a read of each partition. */
  constructor(partitionCount: number, bufferBytes = 2 ** 30) {
    const clock = { monotonicMs: () => 0 } as Clock;
    const memory = new NodeMemory(clock, { heapBytes: 2 ** 30, bufferBytes });
    this.shares = new MemoryShares(memory, () => undefined);
    const read = ({ partition }: PartitionFeed): Promise<Fetched> =>
      new Promise((resolve) => this.#reads.push({ partition, resolve }));
    const context = {
      clock,
      memoryShares: this.shares,
      quotas: { of: () => ({ waitMs: () => 0, limit: () => Infinity }) },
      partitionSources: { acquire: () => ({ read, wait: ignore }) },
    };
    const caller = ANONYMOUS_CALLER;
    const calls = { random: () => 0 };
    const client = { context, clock, caller, calls, stream: { caller, memory: memory.open('') } };
    const listener = { onFetched: ignore, onGap: ignore, onStall: ignore, wake: ignore };
    this.#fetcher = new StreamFetcher(client as unknown as ReadingClient, listener);
    for (let partition = 0; partition < partitionCount; partition++) {
      const position = { topic: 'any', topicId: '' as TopicId, partition, offset: 0, leaderEpoch: 0 };
      this.#fetcher.add(position).onReadable();
    }
    this.#fetcher.fetch();
  }

  /** The partition of each pending read. */
  get reading(): number[] {
    return this.#reads.map(({ partition }) => partition);
  }

  async respond(partition: number, fetched: Partial<Fetched> = {}): Promise<void> {
    this.#reads.splice(this.reading.indexOf(partition), 1)[0]!.resolve({ ...AT_END, ...fetched });
    // The first step delivers the result, and the second one ends its download.
    await Promise.resolve();
    await Promise.resolve();
    this.#fetcher.fetch();
  }
}

describe('one read of a stream', () => {
  it('reserves at most a quarter of the memory for readers', () => {
    for (const mebibytes of [1, 2, 4, 8, 16]) {
      const { usedBytes, maxBytes } = new Stream(1, mebibytes * 2 ** 20).shares.data.read.buffers;
      expect(usedBytes, `with ${mebibytes} MiB`).to.be.within(1, maxBytes / 4);
    }
  });
});

describe('a partition whose download was postponed', () => {
  it('is read only once, although two other downloads end', async () => {
    const stream = new Stream(3);
    for (const partition of [0, 1]) await stream.respond(partition, { download: Promise.resolve() });
    await stream.respond(2, POSTPONED);
    expect(stream.reading).to.deep.equal([0, 1]);
    for (const partition of [0, 1]) await stream.respond(partition);
    expect(stream.reading).to.deep.equal([2]);
  });

  it('is read again if the other downloads have ended before that result arrives', async () => {
    const stream = new Stream(2);
    await stream.respond(0, { download: Promise.resolve() });
    await stream.respond(0);
    await stream.respond(1, POSTPONED);
    expect(stream.reading).to.deep.equal([1]);
  });

  it('is read again if its own download has begun, and it has shared the read of another stream', async () => {
    const stream = new Stream(1);
    await stream.respond(0, { download: Promise.resolve() });
    await stream.respond(0, POSTPONED);
    expect(stream.reading).to.deep.equal([0]);
  });
});
