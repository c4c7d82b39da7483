// Fetch sessions (KIP-227): which partitions are read and returned, and which sessions are evicted when there
// is no capacity.

import { expect } from 'chai';
import type { FetchPartitionResponse, FetchPartitionOutput } from '@tidemark/messages';
import { FetchSessionCache, type SessionResponse } from '../src/server/fetch-session-cache.ts';

const MINUTE = 60_000;

describe('the cache of fetch sessions', () => {
  const wanted = (partition: number, fetchOffset = 0): FetchPartitionOutput => ({
    topic: '',
    topicId: 'T',
    partition,
    fetchOffset,
    partitionMaxBytes: 1,
    positionId: 0,
  });
  const partitionsUpTo = (count: number): FetchPartitionOutput[] =>
    Array.from({ length: count }, (_, partition) => wanted(partition));
  const responseOf = ({ topic, topicId, partition }: FetchPartitionOutput): FetchPartitionResponse => ({
    topic,
    topicId,
    partition,
    positionId: 0,
    leaderEpoch: 0,
    parts: [],
    sizeBytes: 0,
    abortedTransactions: [],
    highWatermark: 5,
    lastStableOffset: 5,
    logStartOffset: 0,
  });
  /** Sends a request of a session. `change` is applied to the result of each partition. */
  const poll = (
    cache: FetchSessionCache,
    [sessionId, sessionEpoch]: readonly [number, number],
    partitions: readonly FetchPartitionOutput[] = [],
    {
      nowMs = 0,
      forget = [] as readonly number[],
      change = (response: FetchPartitionResponse) => response,
    } = {},
  ): string | (SessionResponse & { readonly read: readonly number[] }) => {
    const forgotten = forget.map((partition) => wanted(partition));
    const request = { sessionId, sessionEpoch, usesTopicIds: true, partitions, forgotten };
    const fetching = cache.begin(request, nowMs);
    if (typeof fetching === 'string') return fetching;
    const results = fetching.partitions.map((each) => change(responseOf(each)));
    const read = fetching.partitions.map(({ partition, fetchOffset }) => partition * 1000 + fetchOffset);
    return { ...fetching.finish(results, nowMs), read };
  };
  const idOf = (polled: ReturnType<typeof poll>): number =>
    typeof polled === 'string' ? -1 : polled.sessionId;
  const updatesIn = (polled: ReturnType<typeof poll>): readonly number[] | string =>
    typeof polled === 'string' ? polled : polled.results.map(({ partition }) => partition);

  it('returns only partitions with records, errors or other offsets', () => {
    const cache = new FetchSessionCache(1);
    const first = poll(cache, [0, 0], partitionsUpTo(4));
    const id = idOf(first);
    expect(updatesIn(first)).to.deep.equal([0, 1, 2, 3]);
    expect(updatesIn(poll(cache, [id, 1]))).to.deep.equal([]);
    const change = (response: FetchPartitionResponse): FetchPartitionResponse => {
      if (response.partition === 0) return { ...response, sizeBytes: 1 };
      if (response.partition === 1) return { ...response, highWatermark: 6 };
      return response.partition === 2 ? { ...response, error: { name: 'X', code: 1 } as never } : response;
    };
    expect(updatesIn(poll(cache, [id, 2], [], { change }))).to.deep.equal([0, 1, 2]);
    // Partition 1 is back at the old offset, and 2 has recovered.
    expect(updatesIn(poll(cache, [id, 3]))).to.deep.equal([1, 2]);
    expect(updatesIn(poll(cache, [id, 4]))).to.deep.equal([]);
  });

  it('returns a redirect even if the offsets are the same', () => {
    const cache = new FetchSessionCache(1);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(1)));
    const change = (response: FetchPartitionResponse) => ({ ...response, preferredReadReplica: 0 });
    expect(updatesIn(poll(cache, [id, 1], [], { change }))).to.deep.equal([0]);
  });

  it('reads the partitions that have returned records last the next time', () => {
    const cache = new FetchSessionCache(1);
    const recordsOf = (served: number) => ({
      change: (response: FetchPartitionResponse) => ({
        ...response,
        sizeBytes: response.partition === served ? 1 : 0,
      }),
    });
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(3), recordsOf(0)));
    expect(poll(cache, [id, 1], [wanted(0, 1)], recordsOf(1))).to.deep.include({ read: [1000, 2000, 1] });
    expect(poll(cache, [id, 2])).to.deep.include({ read: [2000, 1, 1000] });
  });

  it('adds, moves and forgets partitions, and ends when none is left', () => {
    const cache = new FetchSessionCache(1);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(2)));
    const changed = poll(cache, [id, 1], [wanted(1, 7), wanted(2)], { forget: [0] });
    expect(changed).to.deep.include({ sessionId: id, read: [1007, 2000] });
    expect(updatesIn(changed)).to.deep.equal([2]);
    expect(poll(cache, [id, 2], [], { forget: [1, 2] })).to.deep.include({ sessionId: 0, read: [] });
    expect(poll(cache, [id, 3])).to.equal('FETCH_SESSION_ID_NOT_FOUND');
    expect(cache).to.include({ sessionCount: 0, partitionCount: 0 });
  });

  it('rejects an unexpected epoch, and topic names in a session with topic IDs', () => {
    const cache = new FetchSessionCache(1);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(1)));
    expect(poll(cache, [id, 2])).to.equal('INVALID_FETCH_SESSION_EPOCH');
    const byName = { ...wanted(0), topic: 'orders', topicId: '' };
    const request = {
      sessionId: id,
      sessionEpoch: 1,
      usesTopicIds: false,
      partitions: [byName],
      forgotten: [],
    };
    expect(cache.begin(request, 0)).to.equal('FETCH_SESSION_TOPIC_ID_ERROR');
    expect(idOf(poll(cache, [id, 1]))).to.equal(id);
  });

  it('does not return records twice if a client repeats a request while the first one waits', () => {
    const cache = new FetchSessionCache(1);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(1)));
    const request = { sessionId: id, sessionEpoch: 1, usesTopicIds: true, partitions: [], forgotten: [] };
    const waiting = cache.begin(request, 0);
    expect(poll(cache, [id, 1])).to.equal('INVALID_FETCH_SESSION_EPOCH');
    expect(idOf(poll(cache, [id, 2]))).to.equal(id);
    if (typeof waiting === 'string') throw new Error(waiting);
    expect(waiting.finish([responseOf(wanted(0))], 0).error).to.equal('INVALID_FETCH_SESSION_EPOCH');
  });

  it('closes the session that a full request names, and creates none for the last epoch', () => {
    const cache = new FetchSessionCache(2);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(1)));
    const next = idOf(poll(cache, [id, 0], partitionsUpTo(1)));
    expect(cache.sessionCount).to.equal(1);
    expect(idOf(poll(cache, [next, -1], partitionsUpTo(1)))).to.equal(0);
    expect(cache.sessionCount).to.equal(0);
  });

  it('evicts unused sessions, then old and smaller ones, and otherwise declines new ones', () => {
    const cache = new FetchSessionCache(2);
    const small = idOf(poll(cache, [0, 0], partitionsUpTo(2)));
    const large = idOf(poll(cache, [0, 0], partitionsUpTo(5)));
    // Both are too new.
    expect(idOf(poll(cache, [0, 0], partitionsUpTo(9), { nowMs: 2 * MINUTE }))).to.equal(0);
    for (const id of [small, large]) poll(cache, [id, 1], [], { nowMs: 2 * MINUTE });
    const nowMs = 3 * MINUTE;
    expect(idOf(poll(cache, [0, 0], partitionsUpTo(2), { nowMs }))).to.equal(0);
    const larger = idOf(poll(cache, [0, 0], partitionsUpTo(3), { nowMs }));
    expect(larger).to.be.above(0);
    expect(poll(cache, [small, 2], [], { nowMs })).to.equal('FETCH_SESSION_ID_NOT_FOUND');
    // `large` has not been used for more than two minutes.
    expect(idOf(poll(cache, [0, 0], partitionsUpTo(1), { nowMs: 5 * MINUTE }))).to.be.above(0);
    expect(poll(cache, [large, 2], [], { nowMs: 5 * MINUTE })).to.equal('FETCH_SESSION_ID_NOT_FOUND');
  });

  it('limits the partitions of all sessions', () => {
    const cache = new FetchSessionCache(10, 5);
    const id = idOf(poll(cache, [0, 0], partitionsUpTo(3)));
    expect(idOf(poll(cache, [0, 0], partitionsUpTo(3)))).to.equal(0);
    expect(idOf(poll(cache, [0, 0], partitionsUpTo(6), { nowMs: 9 * MINUTE }))).to.equal(0);
    expect(cache.partitionCount).to.equal(3);
    // The request gets a response, but the session ends.
    const grown = poll(cache, [id, 1], partitionsUpTo(6));
    expect(grown).to.include({ sessionId: 0 });
    expect(updatesIn(grown)).to.have.length(6);
    expect(cache.partitionCount).to.equal(0);
    expect(idOf(poll(new FetchSessionCache(0), [0, 0], partitionsUpTo(1)))).to.equal(0);
  });
});
