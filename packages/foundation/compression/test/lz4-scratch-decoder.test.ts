// Compares the decoder that reuses its memory with the library.

import { xxh32 } from '@node-rs/xxhash';
import { nodeCodecs } from '@tidemark/compression';
import { SimPrng } from '@tidemark/simulation';
import { expect } from 'chai';
import { compressFrameSync } from 'lz4-napi';

const { lz4 } = nodeCodecs();
const MIB = 1 << 20;
const ROUNDS = Number(process.env['ROUNDS'] ?? 30_000);

/** Literals and repetitions at all short distances. Many groups of eight bytes are NaNs. */
function content(prng: SimPrng, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length;) {
    const distance = prng.pick([0, prng.below(Math.min(at + 1, 40)), prng.below(at + 1)]);
    for (let left = 1 + prng.below(prng.pick([8, 40, 300])); left > 0 && at < length; left--, at++) {
      bytes[at] = distance > 0 ? bytes[at - distance]! : prng.pick([0x7f, 0xf1, 0xff, prng.below(256)]);
    }
  }
  return bytes;
}

function signHeader(frame: Buffer): Buffer {
  const at = (frame[4]! & 0x08) === 0 ? 6 : 14;
  frame[at] = xxh32(frame.subarray(4, at)) >>> 8;
  return frame;
}

function framesOf(bytes: Buffer): Buffer[] {
  const plain = compressFrameSync(bytes);
  const sized = Buffer.concat([plain.subarray(0, 6), Buffer.alloc(8), plain.subarray(6)]);
  sized[4] = 0x68;
  sized.writeUInt32LE(bytes.length, 6);
  return [plain, signHeader(sized), compressFrameSync(bytes, { contentChecksum: true })];
}

/** A frame with a maximum block size of 64 KiB. */
function frameWith(...blocks: number[][]): Uint8Array {
  const body = blocks.flatMap((block) => [block.length & 0xff, block.length >> 8, 0, 0, ...block]);
  return Uint8Array.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, ...body, 0, 0, 0, 0]);
}

describe('LZ4 decompression into reused memory', () => {
  it('reads usual frames up to the limit, always into the same buffer', () => {
    const prng = new SimPrng(1);
    const buffers = new Set<unknown>();
    for (const length of [1, 15, 16, 17, 300, 5_000, 70_000, MIB]) {
      const bytes = content(prng, length);
      for (const frame of framesOf(bytes)) {
        const borrowed = lz4.decompressBorrowed!(frame, length)!;
        expect(bytes.equals(borrowed), `${length} bytes`).equal(true);
        buffers.add(borrowed.buffer);
        expect(lz4.decompressBorrowed!(frame, length - 1)).equal(undefined);
      }
    }
    expect(buffers.size).equal(1);
    expect(lz4.decompressBorrowed!(lz4.compress(new Uint8Array(MIB + 1)), 2 * MIB)).equal(undefined);
  });

  it('keeps blocks independent and within their maximum size', () => {
    const read = (...second: number[]) => lz4.decompressBorrowed!(frameWith([0x10, 1], second), MIB);
    expect(read(0x10, 2, 1, 0, 0x10, 3)).deep.equal(Uint8Array.of(1, 2, 2, 2, 2, 2, 3));
    expect(read(0x10, 2, 2, 0, 0x10, 3)).equal(undefined);
    expect(read(0x1f, 2, 1, 0, ...Array<number>(300).fill(255), 0, 0x10, 3)).equal(undefined);
  });

  it('accepts a damaged frame only if the library does, with the same result @extended', () => {
    const prng = new SimPrng(2);
    const frames = Array.from({ length: 60 }, (_, at) => framesOf(content(prng, 1 + 10 * at))).flat();
    let accepted = 0;
    for (let round = 0; round < ROUNDS; round++) {
      let frame = Buffer.from(prng.pick(frames));
      for (let left = 1 + prng.below(2); left > 0; left--) {
        const at = prng.below(frame.length);
        frame[at] = prng.pick([0, 255, prng.below(256), frame[at]! ^ (1 << prng.below(8))]);
      }
      if (round % 2 === 0) signHeader(frame);
      if (round % 9 === 0) frame = Buffer.concat([frame], prng.below(frame.length + 8));
      const borrowed = lz4.decompressBorrowed!(frame, MIB);
      if (borrowed === undefined) continue;
      accepted += 1;
      const expected = lz4.decompress(frame, MIB);
      if (!expected.ok || Buffer.compare(expected.bytes, borrowed) !== 0) expect.fail(frame.toString('hex'));
    }
    expect(accepted).within(ROUNDS / 10, ROUNDS * 0.9);
  });
});
