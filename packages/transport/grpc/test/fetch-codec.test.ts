import { expect } from 'chai';
import fc from 'fast-check';
import { encodeFetchStreamResponse, logService } from '@tidemark/grpc';
import { errorDetail, type FetchPartitionResponse } from '@tidemark/messages';

const empty: FetchPartitionResponse = {
  topic: 'orders',
  topicId: '',
  partition: 3,
  highWatermark: 2 ** 53 - 1,
  lastStableOffset: -1,
  logStartOffset: 0,
  leaderEpoch: 4,
  parts: [],
  sizeBytes: 0,
  positionId: 9,
  abortedTransactions: [{ producerId: 7, firstOffset: 2 ** 40 }],
};

describe('fetch codec', () => {
  it('concatenates log slices in the encoded message', () => {
    fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 2_000 }), { maxLength: 5 }), (parts) => {
        const joined = Buffer.concat(parts);
        const message = encodeFetchStreamResponse({
          results: [{ ...empty, parts, sizeBytes: joined.length }, empty],
        });
        const frame = Buffer.alloc(message.byteLength + 5);
        message.copy(frame, 5);
        const decoded = logService.FetchStream.responseDeserialize(frame.subarray(5));
        expect(decoded.results).to.have.length(2);
        expect(decoded.results[0]?.batches).to.deep.equal(joined);
        expect(decoded.results[0]?.highWatermark).to.equal(2 ** 53 - 1);
        expect(decoded.results[0]?.lastStableOffset).to.equal(-1);
        expect(decoded.results[1]?.positionId).to.equal(9);
        expect(decoded.results[1]?.abortedTransactions).to.deep.equal(empty.abortedTransactions);
      }),
    );
  });

  it('writes errors with the current leader', () => {
    const message = encodeFetchStreamResponse({
      results: [
        {
          ...empty,
          error: errorDetail('OFFSET_OUT_OF_RANGE', 'too far'),
          currentLeader: { leaderId: 1, leaderEpoch: 2 },
        },
      ],
    });
    const [result] = logService.FetchStream.responseDeserialize(message.toBuffer()).results;
    expect(result?.error).to.deep.equal({
      code: 1,
      name: 'OFFSET_OUT_OF_RANGE',
      message: 'too far',
      retriable: false,
      controller: null,
    });
    expect(result?.currentLeader).to.deep.equal({ leaderId: 1, leaderEpoch: 2 });
  });
});
