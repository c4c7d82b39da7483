import { expect } from 'chai';
import fc from 'fast-check';
import { byteString, FieldReader, FieldWriter, listOf, MalformedRecord, text, uuid } from '@tidemark/codec';
import { topicIdFromBytes } from '@tidemark/core';

function written(value: string): Uint8Array {
  const writer = new FieldWriter(1);
  text.write(writer, value);
  return writer.finish();
}

describe('the text codec', () => {
  const texts = [
    '',
    'orders',
    'x'.repeat(127),
    'x'.repeat(128),
    'ä',
    'orders-ä',
    `${'x'.repeat(126)}ä`,
    '€',
    '😀',
  ];

  for (const value of texts) {
    it(`writes the UTF-8 length and bytes of ${JSON.stringify(value.slice(-9))} (${value.length})`, () => {
      const utf8 = Buffer.from(value, 'utf8');
      const writer = new FieldWriter();
      byteString.write(writer, utf8);
      expect(written(value)).to.deep.equal(writer.finish());
      expect(text.read(new FieldReader(written(value)))).to.equal(value);
    });
  }

  it('round-trips any sequence of texts', () => {
    const several = listOf(text);
    fc.assert(
      fc.property(
        fc.array(fc.oneof(fc.string({ maxLength: 200 }), fc.string({ unit: 'grapheme' }))),
        (values) => {
          const writer = new FieldWriter(1);
          several.write(writer, values);
          expect(several.read(new FieldReader(writer.finish()))).to.deep.equal(values);
        },
      ),
    );
  });
});

describe('the UUID codec', () => {
  const codec = uuid<string>();
  const uuidBytes = fc.uint8Array({ minLength: 16, maxLength: 16 });

  it('round-trips UUIDs, whether they are cached or not', () => {
    // More than the cache holds. Some are repeated.
    const many = fc.sample(uuidBytes, { numRuns: 3_000, seed: 1 });
    for (const bytes of [...many, ...many.slice(0, 100), ...many.slice(-100)]) {
      const value = codec.read(new FieldReader(bytes));
      expect(value).to.equal(topicIdFromBytes(bytes));
      const writer = new FieldWriter();
      codec.write(writer, value);
      expect(writer.finish()).to.deep.equal(new Uint8Array(bytes));
    }
  });

  it('rejects invalid UUIDs', () => {
    expect(() => codec.write(new FieldWriter(), 'orders')).to.throw(RangeError, 'not a UUID');
    expect(() => codec.read(new FieldReader(new Uint8Array(15)))).to.throw(MalformedRecord);
  });
});
