// How many records a share consumer fetches from several brokers.
import { expect } from 'chai';
import type { ErrorName } from '@tidemark/core';
import { errorDetail, type ShareFetchRequest } from '@tidemark/messages';
import type { LockedRecords } from '../../src/queue/locked-records.ts';
import { ShareFetcher, type ShareFetcherOptions } from '../../src/queue/share-fetcher.ts';
import { queueSettings } from '../../src/settings/queue-settings.ts';
import { batchOf } from '../batches.ts';
import { quiet, seededRandom, TestClock } from '../fakes/test-clock.ts';

type Options = ShareFetcherOptions<Uint8Array, Uint8Array>;

/** Three brokers that lead a partition each. */
class Fixture {
  /** The number of records that is requested from each broker, by partition. */
  readonly polls = new Map<number, number>();
  readonly #responses = new Map<number, (response: object) => void>();
  readonly endedWaits: string[] = [];
  readonly returned: number[] = [];
  readonly errors: string[] = [];
  inProgress = 0;
  maxBytes = 0;
  readonly fetcher: ShareFetcher<Uint8Array, Uint8Array>;

  constructor(maxRecords: number, more: Partial<Options> = {}) {
    const config = { 'max.poll.records': maxRecords, 'share.acquire.mode': 'record_limit' } as const;
    const metadata = {
      leader: (_topic: string, partition: number) => ({ id: partition, address: `broker-${partition}` }),
      partition: () => ({ leaderEpoch: 0 }),
      topic: () => ({ id: 'id' }),
      onChange: () => () => undefined,
    };
    const calls = {
      endWaits: (address: string) => this.endedWaits.push(address),
      fetch: (
        _address: string,
        { partitions = [], maxRecords: wanted = 0, maxBytes = 0 }: ShareFetchRequest,
      ) =>
        new Promise((resolve) => {
          const { partition = 0 } = partitions[0]!;
          this.maxBytes = maxBytes;
          this.polls.set(partition, wanted);
          this.#responses.set(partition, resolve);
        }),
    };
    const acknowledger = {
      send: ({ partition }: LockedRecords, type: string) => {
        expect(type).to.equal('release');
        this.returned.push(partition);
        return Promise.resolve(undefined);
      },
    };
    this.fetcher = new ShareFetcher({
      settings: queueSettings(config, 'workers'),
      clock: new TestClock(),
      random: seededRandom(),
      ...({ metadata, calls, acknowledger } as unknown as Pick<
        Options,
        'metadata' | 'calls' | 'acknowledger'
      >),
      deserializers: {} as Options['deserializers'],
      onUpdate: () => undefined,
      onError: ({ error }) => this.errors.push(error),
      inProgress: () => this.inProgress,
      offsetsInProgress: () => [],
      ...more,
    });
    this.fetcher.assign(
      'me',
      [1, 2, 3].map((partition) => ({ topic: 'jobs', partition })),
    );
  }

  async respond(partition: number, count: number, error?: ErrorName): Promise<void> {
    const acquired = count === 0 ? [] : [{ firstOffset: 0, lastOffset: count - 1, deliveryCount: 1 }];
    const batches = count === 0 ? new Uint8Array() : batchOf(Array.from({ length: count }, String));
    this.polls.delete(partition);
    const results = [
      { topic: 'jobs', topicId: 'id', partition, acquired, batches, error: error && errorDetail(error, '') },
    ];
    this.#responses.get(partition)!({ error: null, lockDurationMs: 30_000, waitedMs: 0, results });
    await quiet(3);
  }
}

describe('the fetches of a share consumer with an exact limit', () => {
  it('take one record at a time from all brokers together, and none while it is processed', async () => {
    const fixture = new Fixture(1);
    expect([...fixture.polls]).to.deep.equal([
      [1, 1],
      [2, 1],
      [3, 1],
    ]);
    await fixture.respond(2, 1);
    await fixture.respond(3, 1);
    expect(fixture.returned).to.deep.equal([3]);
    expect(fixture.fetcher.take()?.locked.partition).to.equal(2);
    fixture.inProgress = 1;
    await fixture.respond(1, 1);
    expect(fixture.returned).to.deep.equal([3, 1]);
    expect(fixture.fetcher.take()).to.equal(undefined);
    expect(fixture.polls.size).to.equal(0);
    fixture.inProgress = 0;
    fixture.fetcher.jobEnded();
    expect(fixture.polls.size).to.equal(3);
  });

  it('continue without an error for the application when a recreated topic has no share state yet', async () => {
    const fixture = new Fixture(1);
    await fixture.respond(1, 0, 'RESOURCE_NOT_FOUND');
    await fixture.respond(2, 0, 'TOPIC_AUTHORIZATION_FAILED');
    expect(fixture.errors).to.deep.equal(['TOPIC_AUTHORIZATION_FAILED']);
    await quiet();
    expect([...fixture.polls.keys()]).to.include(1);
  });

  it('limit the bytes of prefetched jobs, and ask only for free slots while memory is short', () => {
    const prefetch = { size: 300 } as Options['prefetch'];
    const ahead = new Fixture(10, { prefetch });
    expect(ahead.polls.get(1)).to.equal(110);
    expect(3 * ahead.maxBytes).to.be.closeTo(8 * 1024 * 1024, 3);
    const demand = { slots: 10, freeSlots: 4, isBehind: false, spareBytes: 0, onBuffered: () => undefined };
    const short = new Fixture(10, { prefetch, demand });
    expect(short.polls.get(1)).to.equal(4);
    expect(3 * short.maxBytes).to.be.closeTo(32 * 1024, 3);
  });

  it('use the whole limit if only one broker has records', async () => {
    const fixture = new Fixture(10);
    await fixture.respond(1, 10);
    expect(fixture.returned).to.deep.equal([]);
    expect([...fixture.polls.keys()]).to.deep.equal([2, 3]);
    for (let at = 0; at < 10; at++) expect(fixture.fetcher.take()).not.to.equal(undefined);
    fixture.inProgress = 7;
    fixture.fetcher.jobEnded();
    expect(fixture.polls.get(1)).to.equal(3);
  });

  it('ends the long polls that are for other partitions than the assigned ones, and all when it closes', async () => {
    const { fetcher, endedWaits } = new Fixture(1);
    const topic = 'jobs';
    fetcher.assign(
      'me',
      [1, 2].map((partition) => ({ topic, partition })),
    );
    expect(endedWaits.splice(0)).to.deep.equal(['broker-3']);
    void fetcher.close();
    await quiet();
    expect(endedWaits).to.deep.equal(['broker-1', 'broker-2', 'broker-3']);
  });
});
