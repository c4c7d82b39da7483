import { expect } from 'chai';
import { MalformedRecord, DEFAULT_MAX_ENTRIES, StoredFormat, storedTypes } from '@tidemark/codec';

const { array, bytes, int64, string, struct, tag } = storedTypes;

describe('a stored format', () => {
  const format = new StoredFormat(struct({ names: array(string), data: bytes, time: tag(0, int64) }), {
    flexibleSince: 0,
  });
  const value = { names: ['a'], data: Uint8Array.of(7), time: 0 };

  it('reads lists of any length, even if each element takes a single byte', () => {
    const names = new Array<string>(DEFAULT_MAX_ENTRIES + 1).fill('');
    expect(format.decode(format.encode({ ...value, names })).names).to.have.length(names.length);
  });

  it('keeps no reference to the buffer', () => {
    const buffer = Buffer.from(format.encode(value));
    const decoded = format.decode(buffer);
    buffer.fill(0);
    expect(decoded).to.deep.equal(value);
  });

  it('rejects missing bytes, extra bytes and inexact numbers', () => {
    const encoded = format.encode(value);
    for (let length = 0; length < encoded.length; length++) {
      expect(() => format.decode(encoded.subarray(0, length))).to.throw(MalformedRecord);
    }
    expect(() => format.decode(Uint8Array.of(...encoded, 0))).to.throw(MalformedRecord);
    expect(() => format.decode(format.encode({ ...value, time: 2 ** 60 }))).to.throw(MalformedRecord);
  });
});
