import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool, releaseBytes } from '@tidemark/core';
import { MessageAssembler } from '../src/server/message-assembler.ts';

const MAX = 4 * 1024 * 1024;
const unpooled = new BufferPool({ maxIdleBytes: 0 });

function framed(length: number, fill: number): Buffer {
  const message = Buffer.alloc(5 + length, fill);
  message[0] = 0;
  message.writeUInt32BE(length, 1);
  return message;
}

describe('MessageAssembler', () => {
  it('returns messages unchanged for any fragmentation, and reports the memory used @extended', () => {
    const lengths = fc.array(
      fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 0, max: 3_000_000 })),
      {
        maxLength: 5,
      },
    );
    const cuts = fc.array(fc.integer({ min: 1, max: 200_000 }), { minLength: 1, maxLength: 20 });
    fc.assert(
      fc.property(lengths, cuts, (sizes, chunks) => {
        let held = 0;
        const assembler = new MessageAssembler(unpooled, MAX, (bytes) => {
          held += bytes;
        });
        const sent = sizes.map((size, at) => framed(size, at + 1));
        const all = Buffer.concat(sent);
        const got: Buffer[] = [];
        for (let at = 0, turn = 0; at < all.length; turn++) {
          const chunk = all.subarray(at, at + chunks[turn % chunks.length]!);
          got.push(...assembler.write(chunk));
          at += chunk.length;
        }
        expect(Buffer.concat(got).equals(all)).to.equal(true);
        expect(got.map(({ length }) => length)).to.deep.equal(sent.map(({ length }) => length));
        // Complete messages have their own memory, because the receive buffer is reused.
        expect(held).to.equal(all.length);
      }),
      { numRuns: 60 },
    );
  });

  it('allocates memory for received bytes, not for the declared length', () => {
    let held = 0;
    const assembler = new MessageAssembler(unpooled, MAX, (bytes) => {
      held += bytes;
    });
    const message = framed(MAX, 7);
    assembler.write(message.subarray(0, 100));
    expect(held).to.be.at.most(70_000);
    assembler.write(message.subarray(100, 1_000_000));
    expect(held).to.be.within(1_000_000, 2_100_000);
  });

  it('counts the whole pooled buffer of a message, which stays within the size limit', () => {
    const pool = new BufferPool({ poison: true });
    releaseBytes(pool.acquire(150_000));
    let held = 0;
    const assembler = new MessageAssembler(unpooled, MAX, (bytes) => {
      held += bytes;
    });
    assembler.pool = pool;
    const [message] = assembler.write(framed(100_000, 7));
    expect(held).to.equal(message!.buffer.byteLength).and.be.at.least(150_000);
    held = 0;
    assembler.write(framed(MAX, 7));
    expect(held).to.equal(5 + MAX);
  });

  it('rejects a message whose declared length is above the limit', () => {
    const assembler = new MessageAssembler(unpooled, 100, () => undefined);
    expect(() => assembler.write(framed(101, 0).subarray(0, 5))).to.throw('larger than max (101 vs 100)');
  });

  it('detects a message in tiny fragments, but accepts many small messages', () => {
    const crumbs = new MessageAssembler(unpooled, MAX, () => undefined);
    crumbs.write(framed(MAX, 0).subarray(0, 5));
    for (let at = 0; at < 1_100; at++) crumbs.write(Buffer.alloc(1));
    expect(crumbs.isFragmented).to.equal(true);
    const messages = new MessageAssembler(unpooled, MAX, () => undefined);
    for (let at = 0; at < 5_000; at++) messages.write(framed(10, 0));
    expect(messages.isFragmented).to.equal(false);
  });
});
