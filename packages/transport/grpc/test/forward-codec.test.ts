import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool } from '@tidemark/core';
import {
  forwardProduceMethod,
  logService,
  pooledForwardProduce,
  recordService,
  serverRecordService,
} from '@tidemark/grpc';
import { errorDetail } from '@tidemark/messages';

const bytes = fc.uint8Array({ maxLength: 400, size: 'max' }).map((each) => Buffer.from(each));
const int32 = fc.integer();
const int64 = fc.maxSafeInteger();
const text = fc.string({ unit: 'grapheme' });
const error = text.map((message) => errorDetail('NOT_ENOUGH_REPLICAS', message));

describe('the codec of forwarded batches', () => {
  const reference = logService.ForwardProduce;

  it('writes and reads every field of a request like proto-loader', () => {
    const batch = fc.record({
      correlationId: int64,
      principal: text,
      host: text,
      clientId: text,
      traceparent: text,
      acks: fc.constantFrom('ACKS_NONE', 'ACKS_LEADER', 'ACKS_ALL'),
      topicId: text,
      partition: int32,
      leaderEpoch: int32,
      batch: bytes,
      transactionalId: text,
    });
    const resent = fc.tuple(batch, fc.nat(2)).map(([each, resendAgeMs]) => ({ ...each, resendAgeMs }));
    fc.assert(
      fc.property(fc.array(fc.oneof(batch, resent)), (batches) => {
        const message = forwardProduceMethod.requestSerialize({ batches });
        const wire = Buffer.alloc(message.length);
        message.copy(wire);
        const expected = reference.requestSerialize({ batches });
        expect(reference.requestDeserialize(wire)).to.deep.equal(reference.requestDeserialize(expected));
        expect(forwardProduceMethod.requestDeserialize(expected)).to.deep.equal({ batches });
      }),
    );
  });

  it('reuses a frame only after a result of its own request or a later one', () => {
    const frames = new BufferPool();
    const method = pooledForwardProduce(frames);
    for (const first of [10, 20, 30]) {
      const batches = [first, first + 1].map((correlationId) => ({
        correlationId,
        batch: Buffer.alloc(5_000),
      }));
      const request = reference.requestDeserialize(reference.requestSerialize({ batches }));
      (method.requestSerialize(request) as unknown as { frame(): Buffer }).frame();
    }
    const usedAfter = (correlationId: number): number => {
      method.responseDeserialize(reference.responseSerialize({ results: [{ correlationId }] }));
      return frames.usedCount;
    };
    expect([21, 10, 30].map(usedAfter)).to.deep.equal([1, 1, 0]);
  });

  it('keeps every field of a result', () => {
    const usual = { correlationId: int64, baseOffset: int64 };
    const others = {
      error,
      throttleMs: int32,
      duplicate: fc.boolean(),
      droppedRecords: fc.array(int32),
      storedRecords: int32,
      acceptableRecords: int32,
    };
    const any = fc.record({ ...usual, ...others }, { requiredKeys: [] });
    const complete = (response: object) =>
      reference.responseDeserialize(reference.responseSerialize(response));
    fc.assert(
      fc.property(fc.oneof(fc.array(fc.record(usual)), fc.array(any)), (results) => {
        const wire = forwardProduceMethod.responseSerialize({ results });
        expect(reference.responseDeserialize(wire)).to.deep.equal(complete({ results }));
        expect(complete(forwardProduceMethod.responseDeserialize(wire))).to.deep.equal(complete({ results }));
      }),
    );
  });
});

describe('the codec of receipts', () => {
  it('writes them like proto-loader', () => {
    const service = serverRecordService();
    const compare = (name: 'ProduceRecords' | 'ProduceRecordStream', response: object): void => {
      const { responseSerialize, responseDeserialize } = recordService[name];
      const decoded = responseDeserialize(service[name]!.responseSerialize(response));
      expect(decoded).to.deep.equal(responseDeserialize(responseSerialize(response)));
    };
    const fields = { error, partition: int32, offset: int64, duplicate: fc.boolean() };
    fc.assert(
      fc.property(fc.array(fc.record(fields, { requiredKeys: [] })), bytes, (receipts, resumeToken) => {
        compare('ProduceRecords', { receipts });
        compare('ProduceRecordStream', { result: { receipts, resumeToken } });
        compare('ProduceRecordStream', { started: { resumeToken } });
      }),
    );
  });
});
