import { expect } from 'chai';
import fc from 'fast-check';
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from '@tidemark/controller';
import { topicIdFromBytes, type BrokerId, type TopicName } from '@tidemark/core';
import { anyRecord } from './arbitraries.ts';

const topicId = topicIdFromBytes(new Uint8Array(16).fill(7));

function errorOf(bytes: Uint8Array) {
  const decoded = decodeMetadataRecord(bytes);
  if (decoded.ok) throw new Error('was decoded');
  return decoded;
}

describe('the encoding of metadata records', () => {
  it('round-trips every record', () => {
    fc.assert(
      fc.property(anyRecord, (record) => {
        expect(decodeMetadataRecord(encodeMetadataRecord(record))).to.deep.equal({ ok: true, record });
      }),
      { numRuns: 1000 },
    );
  });

  it('is stable: frame version 1, type, key, optional fields, fields', () => {
    const record: MetadataRecord = { type: 'topic', topicId, name: 'orders' as TopicName };
    const expected = [1, 6, ...Array<number>(16).fill(7), 0, 6, ...Buffer.from('orders')];
    expect([...encodeMetadataRecord(record)]).to.deep.equal(expected);
    const fence: MetadataRecord = {
      type: 'brokerChange',
      brokerId: 300 as BrokerId,
      brokerEpoch: 2 ** 40,
      fenced: true,
    } as MetadataRecord;
    expect([...encodeMetadataRecord(fence)]).to.deep.equal([
      1, 16, 0, 0, 1, 44, 1, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20, 1,
    ]);
    const gone = { type: 'unregisterBroker', brokerId: 300, brokerEpoch: 5 } as MetadataRecord;
    expect([...encodeMetadataRecord(gone)]).to.deep.equal([1, 17, 0, 0, 1, 44, 0, 5]);
  });

  it('keeps the bytes in which 0.2.0 stores the settings and the fitness of a broker', () => {
    const impairments = [
      { kind: 'crashes', cause: 'a' },
      { kind: 'settings', cause: 'b' },
    ];
    const broker = { brokerId: 1, brokerEpoch: 5, impairments, settings: new Map([['c', 'd']]) };
    const values = [2, 3, 1, 0x61, 4, 1, 0x62, 1, 1, 0x63, 1, 0x64];
    const change = { type: 'brokerChange', ...broker };
    expect(decodeMetadataRecord(Uint8Array.of(1, 16, 0, 0, 0, 1, 0x14, 5, ...values))).to.deep.equal({
      ok: true,
      record: change,
    });
    const fields = { incarnationId: topicId, endpoints: [], rack: '', fenced: false, directoryId: '' };
    const start = [1, 4, 0, 0, 0, 1, 0x28, 5, ...Array<number>(16).fill(7), 0, 0, 0, 0];
    expect(decodeMetadataRecord(Uint8Array.of(...start, ...values))).to.deep.equal({
      ok: true,
      record: { type: 'registerBroker', ...broker, ...fields },
    });
  });

  it('rejects records of a newer version by name', () => {
    const record = encodeMetadataRecord({ type: 'removeTopic', topicId });
    const with_ = (at: number, value: number) =>
      Uint8Array.from(record, (byte, i) => (i === at ? value : byte));
    expect(errorOf(with_(0, 2))).to.include({ error: 'UNSUPPORTED_VERSION' });
    expect(errorOf(with_(0, 2)).message).to.contain('frame version 2');
    expect(errorOf(with_(1, 99)).message).to.contain('type 99');
    expect(errorOf(with_(18, 1)).message).to.contain('new fields of type removeTopic');
  });

  it('rejects truncated records and surplus bytes', () => {
    fc.assert(
      fc.property(
        anyRecord,
        fc.double({ min: 0, max: 1, noNaN: true, maxExcluded: true }),
        (record, share) => {
          const bytes = encodeMetadataRecord(record);
          expect(errorOf(bytes.slice(0, Math.floor(bytes.length * share))).error).to.equal('CORRUPT_MESSAGE');
          expect(errorOf(Uint8Array.of(...bytes, 0)).error).to.equal('CORRUPT_MESSAGE');
        },
      ),
    );
  });

  it('decodes arbitrary bytes to a record or an error and allocates nothing for impossible counts @extended', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.nat(22), (bytes, type) => {
        const decoded = decodeMetadataRecord(Uint8Array.of(1, type, ...bytes));
        if (decoded.ok)
          expect(decodeMetadataRecord(encodeMetadataRecord(decoded.record))).to.deep.equal(decoded);
        else expect(decoded.error).to.be.oneOf(['CORRUPT_MESSAGE', 'UNSUPPORTED_VERSION']);
      }),
      { numRuns: 5000 },
    );
    const replicas = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
    expect(errorOf(Uint8Array.of(1, 8, ...new Uint8Array(21), ...replicas)).message).to.contain(' in only ');
    const tooLong = new Uint8Array(12).fill(0xff);
    expect(errorOf(Uint8Array.of(1, 1, 0, ...tooLong)).error).to.equal('CORRUPT_MESSAGE');
  });

  it('throws for a malformed UUID', () => {
    const record = { type: 'removeTopic', topicId: 'nonsense' } as unknown as MetadataRecord;
    expect(() => encodeMetadataRecord(record)).to.throw(RangeError, 'is not a UUID');
  });
});
