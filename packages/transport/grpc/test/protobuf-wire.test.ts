import { expect } from 'chai';
import fc from 'fast-check';
import protobuf from 'protobufjs/light.js';
import { MessageWriter } from '../src/protobuf-wire.ts';

type Field = number | string | Uint8Array | readonly Field[];

/** Sizes at which a length takes one more byte. */
const sizes = fc.constantFrom(0, 120, 16_375).chain((min) => fc.integer({ min, max: min + 10 }));
const { field } = fc.letrec<{ field: Field }>((tie) => ({
  field: fc.oneof(
    { maxDepth: 4 },
    fc.maxSafeInteger(),
    fc.string({ unit: 'grapheme', minLength: 1, maxLength: 100 }),
    sizes.map((size) => new Uint8Array(size).fill(size)),
    fc.array(tie('field'), { maxLength: 4 }),
  ),
}));

function write(writer: MessageWriter, reference: protobuf.Writer, value: Field): void {
  if (typeof value === 'number') {
    writer.presentInt(1, value);
    reference.uint32(1 * 8).int64(value);
  } else if (typeof value === 'string') {
    writer.string(2, value);
    reference.uint32(2 * 8 + 2).string(value);
  } else if (value instanceof Uint8Array) {
    writer.presentBytes(3, value);
    reference.uint32(3 * 8 + 2).bytes(value);
  } else {
    writer.begin(20);
    reference.uint32(20 * 8 + 2).fork();
    for (const each of value) write(writer, reference, each);
    writer.end();
    reference.ldelim();
  }
}

describe('MessageWriter', () => {
  it('writes nested messages of any size like protobufjs', () => {
    fc.assert(
      fc.property(fc.array(field), (fields) => {
        const writer = new MessageWriter();
        const reference = protobuf.Writer.create();
        for (const each of fields) write(writer, reference, each);
        expect(writer.finish().toBuffer().equals(reference.finish())).to.equal(true);
      }),
    );
  });
});
