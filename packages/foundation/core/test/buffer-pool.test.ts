import { expect } from 'chai';
import fc from 'fast-check';
import { BufferLease, BufferPool, releaseBytes, retainBytes, unpoolBytes } from '../src/index.ts';

const SIZE = 10_000;

describe('a buffer pool', () => {
  it('reuses a buffer after the last reference to any of its views is released', () => {
    const pool = new BufferPool();
    const bytes = pool.acquire(SIZE);
    const view = bytes.subarray(5, 10);
    retainBytes(view);
    releaseBytes(bytes);
    expect(pool.acquire(SIZE).buffer).to.not.equal(bytes.buffer);
    releaseBytes(view);
    expect(pool.acquire(SIZE).buffer).to.equal(bytes.buffer);
  });

  it('treats a use after release as a bug', () => {
    const bytes = new BufferPool().acquire(SIZE);
    releaseBytes(bytes);
    for (const use of [retainBytes, releaseBytes, unpoolBytes])
      expect(() => use(bytes)).to.throw('after its release');
  });

  it('keeps unpooled bytes valid, and those that a released lease gets', () => {
    const pool = new BufferPool({ poison: true });
    const lease = new BufferLease();
    lease.release();
    for (const keep of [unpoolBytes, (bytes: Uint8Array) => lease.retain(bytes)]) {
      const bytes = pool.acquire(SIZE).fill(1);
      keep(bytes);
      releaseBytes(bytes);
      expect([bytes[0], retainBytes(bytes), pool.usedCount, pool.idleBytes]).to.deep.equal([1, false, 0, 0]);
    }
  });

  it('gives up the buffers of a peak, and keeps those that it still needs', () => {
    const pool = new BufferPool();
    const { byteLength } = pool.acquire(SIZE).buffer;
    const idleCounts = [20, 3, 3, 0].map((count) => {
      for (const bytes of Array.from({ length: count }, () => pool.acquire(SIZE))) releaseBytes(bytes);
      pool.trim();
      return pool.idleBytes / byteLength;
    });
    expect(idleCounts).to.deep.equal([20, 3, 3, 0]);
  });

  it('frees memory for the sizes that are in demand', () => {
    const pool = new BufferPool({ maxIdleBytes: 10 * SIZE });
    for (const bytes of Array.from({ length: 20 }, () => pool.acquire(SIZE))) releaseBytes(bytes);
    const large = pool.acquire(5 * SIZE);
    releaseBytes(large);
    expect(pool.acquire(5 * SIZE).buffer).to.equal(large.buffer);
  });

  it('never hands out memory that is in use, and stays within its limit @extended', () => {
    const size = fc.oneof(
      fc.nat(3_000),
      fc.nat(150_000),
      fc.nat(17).map((bits) => 2 ** bits),
    );
    fc.assert(
      fc.property(fc.array(fc.tuple(size, fc.nat(7)), { size: 'medium' }), (steps) => {
        const pool = new BufferPool({ maxIdleBytes: 100_000, poison: true });
        const held = new Map<number, Uint8Array>();
        for (const [sizeBytes, slot] of steps) {
          const before = held.get(slot) ?? new Uint8Array(0);
          expect(Buffer.alloc(before.length, slot).equals(before)).to.equal(true);
          releaseBytes(before);
          held.set(slot, pool.acquire(sizeBytes).fill(slot));
          expect(held.get(slot)!.length).to.equal(sizeBytes);
          expect(pool.idleBytes).to.be.at.most(100_000);
        }
        held.forEach(releaseBytes);
        expect(pool.usedCount).to.equal(0);
      }),
    );
  });
});
