import { expect } from 'chai';
import { type BrokerContext, ANONYMOUS_CALLER } from '@tidemark/api';
import type { FetchPartitionResponse, FetchRequestOutput } from '@tidemark/messages';
import { fetchHandler } from '../src/requests/fetch.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import type { KafkaCall } from '../src/server/handler.ts';

describe('the isolation level of a Fetch request', () => {
  const result: FetchPartitionResponse = {
    topic: 'orders',
    topicId: '',
    partition: 0,
    positionId: 0,
    leaderEpoch: 0,
    parts: [],
    sizeBytes: 0,
    highWatermark: 9,
    lastStableOffset: 5,
    logStartOffset: 0,
    abortedTransactions: [{ producerId: 7, firstOffset: 2 }],
  };
  const fetched = async (isolationLevel: number, reply = result) => {
    let requested: FetchRequestOutput | undefined;
    const call = {
      version: 12,
      caller: ANONYMOUS_CALLER,
      fetchSessions: new FetchSessionCache(0),
      connection: {},
      context: { clock: { monotonicMs: () => 0 } } as unknown as BrokerContext,
      run: (_: unknown, request: FetchRequestOutput) => {
        requested = request;
        return Promise.resolve({ results: [reply], throttleMs: 0 });
      },
    } as unknown as KafkaCall;
    const partition = { partition: 0, currentLeaderEpoch: -1, fetchOffset: 0, partitionMaxBytes: 1 };
    const response = await fetchHandler.handle(call, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1,
      sessionId: 0,
      sessionEpoch: -1,
      isolationLevel,
      topics: [{ topic: 'orders', topicId: '', partitions: [partition] }],
      forgottenTopicsData: [],
    });
    const { responses } = response as { responses: { partitions: Record<string, unknown>[] }[] };
    const { lastStableOffset, abortedTransactions } = responses[0]!.partitions[0]!;
    return { level: requested!.isolationLevel, lastStableOffset, abortedTransactions };
  };

  it('selects a list of aborted transactions, possibly empty, or null for uncommitted data', async () => {
    expect(await fetched(1)).to.deep.equal({
      level: 'ISOLATION_LEVEL_READ_COMMITTED',
      lastStableOffset: 5,
      abortedTransactions: [{ producerId: 7, firstOffset: 2 }],
    });
    expect((await fetched(1, { ...result, abortedTransactions: [] })).abortedTransactions).to.deep.equal([]);
    expect(await fetched(0)).to.deep.equal({
      level: 'ISOLATION_LEVEL_READ_UNCOMMITTED',
      lastStableOffset: 5,
      abortedTransactions: null,
    });
  });

  it('lists aborted transactions in the order of their first offsets, as kafkajs expects', async () => {
    const [early, late] = [
      { producerId: 8, firstOffset: 1 },
      { producerId: 7, firstOffset: 2 },
    ];
    const { abortedTransactions } = await fetched(1, { ...result, abortedTransactions: [late, early] });
    expect(abortedTransactions).to.deep.equal([early, late]);
  });
});
