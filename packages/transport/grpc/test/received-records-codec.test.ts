import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool, occupiedBytesOf, releaseBytes } from '@tidemark/core';
import { recordService } from '../src/definitions.ts';
import { FRAME_PREFIX_BYTES, frameOf } from '../src/message-frame.ts';
import {
  ATTEMPTS_BYTES,
  receivedRecordBytes,
  ReceivedRecordsWriter,
} from '../src/server/received-records-codec.ts';

const bytes = (maxLength: number) =>
  fc.uint8Array({ maxLength, size: 'max' }).map((each) => Buffer.from(each));
const large = fc.nat(20_000).map((length) => Buffer.alloc(length, 'content'));
const content = fc.option(fc.oneof(bytes(3), bytes(400), large), { nil: undefined });
const record = fc.record({
  deliveryId: bytes(50),
  topic: fc.stringMatching(/^[a-z]{1,200}$/),
  partition: fc.oneof(fc.constant(0), fc.nat()),
  offset: fc.oneof(fc.nat(200), fc.maxSafeNat()),
  timestampMs: fc.oneof(fc.constantFrom(-1, 0), fc.maxSafeNat()),
  usedAttempts: fc.oneof(fc.constant(0), fc.nat()),
  suspect: fc.boolean(),
  key: content,
  value: content,
  headers: fc.array(fc.record({ key: fc.string({ unit: 'grapheme' }), value: content }), { maxLength: 2 }),
});

describe('the writer of received records', () => {
  const { responseSerialize, responseDeserialize } = recordService.ConsumeRecords;

  it('writes what protobufjs reads, within the size that it announces', () => {
    fc.assert(
      fc.property(fc.array(record, { minLength: 1, maxLength: 5 }), bytes(300), (records, deliveryId) => {
        const buffers = new BufferPool({ poison: true });
        const writer = new ReceivedRecordsWriter(buffers, 1_000);
        for (const each of records) {
          const { key, value } = each;
          const source = {
            ...each,
            source: Buffer.concat([Buffer.alloc(2), key ?? Buffer.alloc(0), value ?? Buffer.alloc(0)]),
            keyAt: 2,
            keyLength: key?.length ?? -1,
            valueAt: 2 + (key?.length ?? 0),
            valueLength: value?.length ?? -1,
          };
          const headers = each.headers.map((header) => ({ key: header.key, value: header.value ?? null }));
          const { sizeBytes } = writer;
          writer.usePartition(each);
          const { usedAttempts, suspect: isSuspect } = each;
          const attempts = usedAttempts > 0 || isSuspect ? { usedAttempts, isSuspect } : undefined;
          writer.add({ bytes: each.deliveryId, length: each.deliveryId.length }, source, headers, attempts);
          expect(writer.sizeBytes - sizeBytes).to.be.at.most(
            receivedRecordBytes(each.topic, source, headers) + (attempts ? ATTEMPTS_BYTES : 0),
          );
        }
        const expected = responseSerialize({ records: { records, deliveryId } } as never);
        const message = writer.finish({ deliveryId });
        const frame = frameOf(message, buffers);
        expect(frame, 'the message is not copied').to.equal(message.frame);
        releaseBytes(message.frame);
        expect(frame.readUInt32BE(1)).to.equal(frame.length - FRAME_PREFIX_BYTES);
        expect(occupiedBytesOf(frame)).to.be.below(2 * frame.length + 16);
        expect(responseDeserialize(frame.subarray(FRAME_PREFIX_BYTES))).to.deep.equal(
          responseDeserialize(expected),
        );
        releaseBytes(frame);
        expect(buffers.usedCount).to.equal(0);
      }),
    );
  });
});
