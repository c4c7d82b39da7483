import { expect } from 'chai';
import fc from 'fast-check';
import {
  decodeProduceRecordsRequest,
  decodeProduceStreamRequest,
  encodeProduceStreamResponse,
  logService,
  recordService,
} from '@tidemark/grpc';
import { errorDetail } from '@tidemark/messages';

const bytes = fc.uint8Array({ maxLength: 300 }).map((each) => Buffer.from(each));
const int32 = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
const int64 = fc.maxSafeInteger();
const optional = (name: string, value: fc.Arbitrary<unknown>) =>
  fc.option(value, { nil: undefined }).map((each) => (each === undefined ? {} : { [name]: each }));
const merged = (...parts: fc.Arbitrary<object>[]) =>
  fc.tuple(...parts).map((each) => Object.assign({}, ...each) as object);

const header = merged(fc.record({ key: fc.string() }), optional('value', bytes));
const record = merged(
  optional('key', bytes),
  optional('value', bytes),
  optional('timestampMs', int64),
  optional('deliverAtMs', int64),
  optional('delayMs', int64),
  fc.record({ headers: fc.array(header, { maxLength: 3 }) }),
);
const partition = merged(
  fc.record({ topic: fc.string(), topicId: fc.string(), partition: int32, batches: bytes }),
  optional('currentLeaderEpoch', int32),
);
const request = fc.record({
  acks: fc.constantFrom('ACKS_UNSPECIFIED', 'ACKS_NONE', 'ACKS_LEADER', 'ACKS_ALL'),
  timeoutMs: int32,
  partitions: fc.array(partition, { maxLength: 3 }),
});

describe('produce codec', () => {
  it('decodes every request like proto-loader', () => {
    fc.assert(
      fc.property(int64, request, fc.string(), (correlationId, each, traceparent) => {
        const wire = logService.ProduceStream.requestSerialize({ correlationId, request: each, traceparent });
        expect(decodeProduceStreamRequest(wire)).to.deep.equal(
          logService.ProduceStream.requestDeserialize(wire),
        );
      }),
    );
  });

  it('decodes every request of RecordService like proto-loader, up to its limits', () => {
    const newRecord = merged(record, optional('id', fc.string())).filter(
      (each) => !('delayMs' in each && 'deliverAtMs' in each),
    );
    const plain = merged(
      fc.record({ topic: fc.string(), records: fc.array(newRecord, { maxLength: 3 }) }),
      optional('partition', int32),
      optional('acks', fc.constantFrom('ACKS_NONE', 'ACKS_LEADER', 'ACKS_ALL')),
    );
    const { requestSerialize, requestDeserialize } = recordService.ProduceRecords;
    fc.assert(
      fc.property(plain, (each) => {
        const wire = requestSerialize(each);
        expect(decodeProduceRecordsRequest(wire)).to.deep.equal(requestDeserialize(wire));
      }),
    );
    const many = requestSerialize({ records: new Array(100_001).fill({}) });
    expect(() => decodeProduceRecordsRequest(many)).to.throw(/^INVALID_REQUEST: .* at most 100000/);
  });

  it('returns batches as views, not as copies', () => {
    const wire = logService.ProduceStream.requestSerialize({
      request: { partitions: [{ topic: 't', batches: Buffer.alloc(5_000, 7) }] },
    });
    const decoded = decodeProduceStreamRequest(wire).request!;
    expect(decoded.partitions[0]?.batches.buffer).to.equal(wire.buffer);
  });

  it('rejects truncated and random bytes', () => {
    const wire = logService.ProduceStream.requestSerialize({
      request: { partitions: [{ topic: 'orders', batches: Buffer.alloc(64) }] },
    });
    for (let length = 1; length < wire.length; length++) {
      expect(() => decodeProduceStreamRequest(wire.subarray(0, length)), `cut to ${length}`).to.throw(
        'INVALID_REQUEST',
      );
    }
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (noise) => {
        try {
          decodeProduceStreamRequest(Buffer.from(noise));
        } catch (error) {
          expect(String(error)).to.contain('INVALID_REQUEST');
        }
      }),
    );
  });

  it('encodes responses that proto-loader can decode', () => {
    fc.assert(
      fc.property(
        int64,
        int64,
        int32,
        fc.array(fc.nat(), { maxLength: 5 }),
        fc.string(),
        (id, offset, code, isr, text) => {
          const response = {
            correlationId: id,
            response: {
              throttleMs: code,
              results: [
                {
                  topic: text,
                  topicId: 'x',
                  partition: code,
                  error: { ...errorDetail('UNKNOWN_SERVER_ERROR', text), controller: null },
                  baseOffset: offset,
                  logAppendTimeMs: -1,
                  logStartOffset: 5,
                  leaderEpoch: code,
                  inSyncReplicas: isr,
                  onDisk: true,
                  duplicate: false,
                  duplicateJobs: isr,
                  replacingJobs: isr,
                  invalidRecords: isr,
                  fittingRecords: 3,
                  originals: isr.map((index) => ({ index, offset, leaderEpoch: code })),
                  currentLeader: { leaderId: -1, leaderEpoch: 7 },
                },
              ],
            },
          };
          const decoded = logService.ProduceStream.responseDeserialize(
            encodeProduceStreamResponse(response).toBuffer(),
          );
          expect(decoded).to.deep.equal(response);
        },
      ),
    );
  });
});
