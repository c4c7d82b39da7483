import { expect } from 'chai';
import { encodeShareStreamResponse, logService } from '@tidemark/grpc';
import { errorDetail, type ShareCallResultData, type ShareFetchResponseData } from '@tidemark/messages';

const read = (result: ShareCallResultData) =>
  logService.ShareStream.responseDeserialize(encodeShareStreamResponse({ results: [result] }).toBuffer())
    .results[0]!;
const readFetch = (fetch: ShareFetchResponseData) => read({ correlationId: 1, fetch }).fetch!;

describe('share fetch codec', () => {
  it('writes what proto-loader reads, with the parts of the log joined', () => {
    const response = { topic: 'orders', topicId: 'id', partition: 3 };
    const currentLeader = { leaderId: 2, leaderEpoch: 9 };
    const acquired = [
      { firstOffset: 2 ** 40, lastOffset: 2 ** 40 + 1, deliveryCount: 2, start: 'alone' as const },
    ];
    const decoded = readFetch({
      results: [
        { ...response, acquired, parts: [Buffer.from('ab'), Buffer.from('c')], sizeBytes: 3 },
        {
          ...response,
          acquired: [],
          parts: [],
          sizeBytes: 0,
          currentLeader,
          error: errorDetail('NOT_LEADER_OR_FOLLOWER', 'moved'),
        },
      ],
      throttleMs: 7,
      lockDurationMs: 30_000,
      waitedMs: 40,
      rateLimited: true,
      deliveryLimit: 5,
    });
    expect(decoded).to.deep.include({ error: null, throttleMs: 7, lockDurationMs: 30_000, waitedMs: 40 });
    expect(decoded.deliveryLimit).to.equal(5);
    expect(decoded.rateLimited).to.equal(true);
    expect(decoded.results[0]).to.deep.equal({
      ...response,
      batches: Buffer.from('abc'),
      error: null,
      currentLeader: null,
      acquired: [{ ...acquired[0], start: 'SHARE_START_RULE_ALONE' }],
    });
    expect(decoded.results[1]).to.deep.include({ acquired: [], currentLeader });
    expect(decoded.results[1]!.error).to.include({ name: 'NOT_LEADER_OR_FOLLOWER', message: 'moved' });
  });

  it('returns the error of a request that was rejected as a whole', () => {
    const decoded = readFetch({ error: errorDetail('UNKNOWN_MEMBER_ID', 'who') });
    expect(decoded.error).to.include({ name: 'UNKNOWN_MEMBER_ID' });
  });

  it('writes both kinds of response to a stream', () => {
    const response = { topic: 'orders', topicId: 'id', partition: 3 };
    const acquired = [{ firstOffset: 5, lastOffset: 5, deliveryCount: 1 }];
    const result = { ...response, acquired, parts: [Buffer.from('ab')], sizeBytes: 2 };
    const fetched = read({ correlationId: 2 ** 40, fetch: { results: [result], waitedMs: 3 } });
    expect(fetched).to.deep.include({ correlationId: 2 ** 40, acknowledge: null });
    expect(fetched.fetch).to.deep.include({ error: null, waitedMs: 3 });
    expect(fetched.fetch!.results[0]).to.deep.include({
      acquired: [{ ...acquired[0], start: 'SHARE_START_RULE_UNSPECIFIED' }],
      batches: Buffer.from('ab'),
    });
    const error = errorDetail('INVALID_RECORD_STATE', 'late');
    const stored = read({
      correlationId: 1,
      acknowledge: { results: [{ ...response, error }], lockDurationMs: 9 },
    });
    expect(stored).to.deep.include({ correlationId: 1, fetch: null });
    expect(stored.acknowledge).to.deep.include({ error: null, lockDurationMs: 9 });
    expect(stored.acknowledge!.results[0]).to.deep.include({ ...response, currentLeader: null });
    expect(stored.acknowledge!.results[0]!.error).to.include({ name: 'INVALID_RECORD_STATE' });
  });
});
