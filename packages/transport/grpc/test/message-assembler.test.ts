import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool, releaseBytes } from '@tidemark/core';
import { MessageAssembler, type AssembledMessage } from '../src/server/message-assembler.ts';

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
        const assembler = new MessageAssembler(unpooled, MAX);
        const sent = sizes.map((size, at) => framed(size, at + 1));
        const all = Buffer.concat(sent);
        const got: AssembledMessage[] = [];
        for (let at = 0, turn = 0; at < all.length; turn++) {
          const chunk = all.subarray(at, at + chunks[turn % chunks.length]!);
          got.push(...assembler.write(chunk));
          at += chunk.length;
        }
        expect(got.every(({ bytes }, at) => bytes.equals(sent[at]!.subarray(5)))).to.equal(true);
        // Complete messages have their own memory, because the receive buffer is reused.
        expect(got.map(({ occupiedBytes }) => occupiedBytes)).to.deep.equal(sizes);
        expect(assembler.occupiedBytes).to.equal(0);
      }),
      { numRuns: 60 },
    );
  });

  it('allocates memory for received bytes, not for the declared length', () => {
    const assembler = new MessageAssembler(unpooled, MAX);
    const message = framed(MAX, 7);
    assembler.write(message.subarray(0, 100));
    expect(assembler.occupiedBytes).to.be.at.most(70_000);
    assembler.write(message.subarray(100, 1_000_000));
    expect(assembler.occupiedBytes).to.be.within(1_000_000, 2_100_000);
  });

  it('counts the whole pooled buffer of a message, which stays within the size limit', () => {
    const pool = new BufferPool({ poison: true });
    releaseBytes(pool.acquire(150_000));
    const assembler = new MessageAssembler(unpooled, MAX);
    assembler.pool = pool;
    const [message] = assembler.write(framed(100_000, 7));
    expect(message!.occupiedBytes).to.equal(message!.bytes.buffer.byteLength).and.be.at.least(150_000);
    expect(assembler.write(framed(MAX, 7))[0]!.occupiedBytes).to.equal(MAX);
  });

  it('rejects a message whose declared length is above the limit', () => {
    const assembler = new MessageAssembler(unpooled, 100);
    expect(() => assembler.write(framed(101, 0).subarray(0, 5))).to.throw(
      '101 bytes, above socket.request.max.bytes (100)',
    );
  });

  it('detects a message in tiny fragments, but accepts many small messages', () => {
    const crumbs = new MessageAssembler(unpooled, MAX);
    crumbs.write(framed(MAX, 0).subarray(0, 5));
    for (let at = 0; at < 1_100; at++) crumbs.write(Buffer.alloc(1));
    expect(crumbs.isFragmented).to.equal(true);
    const messages = new MessageAssembler(unpooled, MAX);
    for (let at = 0; at < 5_000; at++) messages.write(framed(10, 0));
    expect(messages.isFragmented).to.equal(false);
  });
});
