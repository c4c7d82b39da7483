// `lastFetchedEpoch` in a log with several leader epochs, which the single broker of the differential test
// does not have.

import { expect } from 'chai';
import { type BrokerContext, ANONYMOUS_CALLER } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import { errorDetail, type FetchPartitionOutput } from '@tidemark/messages';
import { BatchBuilder } from '@tidemark/record';
import type { fetch } from '../src/generated/apis.ts';
import { fetchHandler } from '../src/requests/fetch.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import type { KafkaCall } from '../src/server/handler.ts';
import type { ResponseOf } from '../src/wire/api.ts';

/** The log has offsets 2 to 4 in epoch 0, and 5 to 8 in epoch 2. */
const EPOCH_ENDS = [
  { leaderEpoch: 0, endOffset: 5 },
  { leaderEpoch: 0, endOffset: 5 },
  { leaderEpoch: 2, endOffset: 9 },
];

const builder = new BatchBuilder({ capacityBytes: 128 });
builder.append(0, null, Uint8Array.of(1));
const BATCH = builder.build();

function read({ topic, topicId, partition, fetchOffset }: FetchPartitionOutput) {
  const isInLog = fetchOffset >= 2 && fetchOffset <= 9;
  return {
    topic,
    topicId,
    partition,
    highWatermark: 9,
    lastStableOffset: 9,
    logStartOffset: 2,
    abortedTransactions: [],
    parts: isInLog ? [BATCH] : [],
    sizeBytes: isInLog ? BATCH.length : 0,
    ...(isInLog ? {} : { error: errorDetail('OFFSET_OUT_OF_RANGE', '') }),
  };
}

const call = {
  context: { clock: { monotonicMs: () => 0 } } as unknown as BrokerContext,
  version: 12,
  caller: ANONYMOUS_CALLER,
  fetchSessions: new FetchSessionCache(10),
  connection: {},
  run: (
    { name }: { name: string },
    { partitions }: { partitions: (FetchPartitionOutput & { leaderEpoch: number })[] },
  ) =>
    Promise.resolve({
      results: partitions.map((each) =>
        name === 'Fetch' ? read(each) : (EPOCH_ENDS[each.leaderEpoch] ?? {}),
      ),
    }),
} as unknown as KafkaCall;

async function fetched(partitions: readonly object[], sessionId = 0, sessionEpoch = 0) {
  const topics = [{ topic: 'orders', topicId: '', partitions }];
  const request = {
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1,
    sessionId,
    sessionEpoch,
    topics,
    forgottenTopicsData: [],
  };
  const response = (await fetchHandler.handle(call, request)) as ResponseOf<typeof fetch>;
  return { ...response.responses[0]!.partitions[0]!, sessionId: response.sessionId };
}

const after = (lastFetchedEpoch: number, fetchOffset: number) =>
  fetched([{ partition: 0, currentLeaderEpoch: 2, partitionMaxBytes: 1, lastFetchedEpoch, fetchOffset }]);

describe('a fetch that names the epoch of the last record read', () => {
  const diverged = { errorCode: 0, records: [], divergingEpoch: { epoch: 0, endOffset: 5 } };

  it('gets records if the log has that record', async () => {
    expect((await after(0, 5)).records).to.have.length(1);
    expect((await after(2, 7)).records).to.have.length(1);
  });

  it('learns where the log diverges, instead of getting the records of another leader', async () => {
    expect(await after(0, 6)).to.deep.include(diverged);
    expect(await after(1, 4)).to.deep.include(diverged);
  });

  it('is notified again in the next response of its session', async () => {
    const { sessionId } = await after(0, 6);
    expect(await fetched([], sessionId, 1)).to.deep.include(diverged);
  });

  it('is out of range if the epoch is unknown or the offset has been deleted', async () => {
    expect((await after(3, 5)).errorCode).to.equal(errorTable.OFFSET_OUT_OF_RANGE.code);
    expect((await after(1, 1)).errorCode).to.equal(errorTable.OFFSET_OUT_OF_RANGE.code);
  });
});
