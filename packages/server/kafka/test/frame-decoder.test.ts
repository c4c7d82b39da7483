import { expect } from 'chai';
import fc from 'fast-check';
import { BufferPool, releaseBytes } from '@tidemark/core';
import { FrameDecoder } from '../src/server/frame-decoder.ts';

function lengthOf(bytes: number): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes);
  return length;
}

describe('the messages of a Kafka connection', () => {
  it('arrive unchanged and leak no buffer, however they are split and whenever they are taken', () => {
    const size = fc.oneof(fc.nat(9), fc.nat(100_000));
    fc.assert(
      fc.property(
        fc.array(size),
        fc.array(fc.tuple(size, fc.boolean(), fc.boolean()), { size: 'medium' }),
        (sizes, reads) => {
          const pool = new BufferPool({ poison: true });
          const frames = new FrameDecoder(100_000, pool);
          const expected = sizes.map((bytes, at) => Buffer.alloc(bytes, `message ${at}`));
          let rest = Buffer.concat(expected.flatMap((message) => [lengthOf(message.length), message]));
          let target: Uint8Array | undefined;
          const take = (): boolean => {
            const message = frames.next();
            if (message === undefined) return false;
            expect(message.equals(expected.shift()!)).to.equal(true);
            releaseBytes(message);
            return true;
          };
          for (const [bytes, isTaken, isWaiting] of reads) {
            const into = target ?? new Uint8Array(bytes);
            const count = rest.copy(into, 0, 0, bytes);
            frames.add(into.subarray(0, count), isWaiting);
            if (into !== target) into.fill(0);
            rest = rest.subarray(count);
            target = frames.target;
            if (isTaken) take();
          }
          frames.add(rest);
          while (take());
          expect([expected.length, frames.heldBytes, pool.usedCount]).to.deep.equal([0, 0, 0]);
        },
      ),
    );
  });

  it('get memory for what has arrived, not for what is announced', () => {
    const frames = new FrameDecoder(100_000_000);
    frames.add(Buffer.concat([lengthOf(100_000_000), Buffer.alloc(10)]));
    expect(frames.heldBytes).to.be.within(10, 1_000);
  });

  it('count the whole pooled buffer, also while they wait', () => {
    for (const isWaiting of [false, true]) {
      const pool = new BufferPool();
      releaseBytes(pool.acquire(65_536));
      const frames = new FrameDecoder(1_000_000, pool);
      frames.add(Buffer.concat([lengthOf(40_001), Buffer.alloc(40_000)]), isWaiting);
      expect(frames.heldBytes).to.be.at.least(65_536);
    }
  });

  it('get their whole buffer at once only after a message of a similar size', () => {
    const frames = new FrameDecoder(1_000_000);
    const sent = Buffer.concat([lengthOf(1_000_000), Buffer.alloc(1_000_000)]);
    frames.add(sent.subarray(0, 20_000));
    expect(frames.heldBytes).to.be.below(
      40_000 * 2 ** 0.25,
      'twice the received bytes, rounded up to a size of the pool',
    );
    frames.add(sent.subarray(20_000));
    releaseBytes(frames.next()!);
    frames.add(sent.subarray(0, 20_000));
    expect(frames.heldBytes).to.equal(1_000_000);
  });
});
