import { nodeCodecs } from '@tidemark/compression';
import { expect } from 'chai';

// Decompresses 1 GiB of zeros in the smallest encoding of each format with a limit of 8 MiB. The test
// measures the peak memory, because an error after the allocation would be too late.

const GIBIBYTE = 2 ** 30;
const BOUND = 8 * 1024 * 1024;
/** The limit, the codecs' own memory and uncollected garbage: one ninth of the bomb's size. */
const ALLOWED_MIB = 120;
const codecs = nodeCodecs();

const peakMib = (): number => process.resourceUsage().maxRSS / 1024;

function repeated(part: Uint8Array, times: number, before: Uint8Array, after: Uint8Array): Buffer {
  const bomb = Buffer.alloc(before.length + part.length * times + after.length);
  bomb.set(before);
  if (times > 0) bomb.fill(part, before.length, before.length + part.length * times);
  bomb.set(after, bomb.length - after.length);
  return bomb;
}

const none = new Uint8Array(0);
const zeros = (bytes: number): Uint8Array => new Uint8Array(bytes);
const MIB = 1024 * 1024;

/** Small inputs that repeat one compressed piece many times. */
const bombs: readonly (readonly [string, keyof typeof codecs, number, () => Buffer])[] = [
  ['gzip', 'gzip', 1.2, () => repeated(codecs.gzip.compress(zeros(MIB)), 1024, none, none)],
  [
    'Xerial snappy',
    'snappy',
    52,
    () =>
      repeated(
        codecs.snappy.compress(zeros(32 * 1024)).slice(16),
        GIBIBYTE / 32 / 1024,
        codecs.snappy.compress(none),
        none,
      ),
  ],
  [
    'lz4',
    'lz4',
    4.5,
    () => {
      const frame = codecs.lz4.compress(zeros(4 * MIB));
      return repeated(frame.slice(7, -4), 256, frame.slice(0, 7), frame.slice(-4));
    },
  ],
  [
    'zstd with a content size',
    'zstd',
    0.2,
    () => repeated(codecs.zstd.compress(zeros(2 * MIB)), 512, none, none),
  ],
  [
    'zstd with run-length blocks and no content size',
    'zstd',
    0.1,
    () => {
      const header = Buffer.from('28b52ffd0058', 'hex');
      const block = (last: number) => Buffer.from([2 | last, 0, 16, 0]);
      return repeated(block(0), GIBIBYTE / 128 / 1024 - 1, header, block(1));
    },
  ],
  [
    'zstd with compressed blocks and no content size',
    'zstd',
    0.6,
    () => {
      const frame = codecs.zstd.compress(zeros(128 * 1024));
      // The frame consists of magic, descriptor, a content size of four bytes, and one block. The block is
      // reused in a frame without a content size.
      const last = Buffer.from(frame.subarray(9));
      const block = Buffer.from(last);
      block[0] = block[0]! & 0xfe;
      const header = Buffer.from('28b52ffd0058', 'hex');
      const twice = codecs.zstd.decompress(Buffer.concat([header, block, last]), BOUND);
      expect(twice.ok && twice.bytes.length).to.equal(2 * 128 * 1024);
      return repeated(block, 8191, header, last);
    },
  ],
];

describe('decompression bombs', () => {
  for (const [what, name, mebibytes, make] of bombs) {
    it(`are rejected within the memory limit: ${what}`, () => {
      const bomb = make();
      expect(bomb.length / MIB).to.be.below(mebibytes);
      const before = peakMib();
      expect(codecs[name].decompress(bomb, BOUND)).to.include({ ok: false, error: 'MESSAGE_TOO_LARGE' });
      expect(peakMib() - before).to.be.below(ALLOWED_MIB);
    });
  }

  it('do not allocate the size that a few bytes of snappy declare', () => {
    const before = peakMib();
    const bomb = Uint8Array.of(0x80, 0x80, 0x80, 0x80, 0x04, 0, 0);
    expect(codecs.snappy.decompress(bomb, 2 * GIBIBYTE)).to.include({ ok: false, error: 'CORRUPT_MESSAGE' });
    expect(peakMib() - before).to.be.below(ALLOWED_MIB);
  });

  it('do not allocate the window that a zstd frame declares', () => {
    const before = peakMib();
    const bomb = Buffer.concat([
      Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0x00, 20 << 3]),
      Buffer.from('090000', 'hex'),
      Buffer.of(7),
    ]);
    const response = codecs.zstd.decompress(bomb, BOUND);
    expect(response.ok && [...response.bytes]).to.deep.equal([7]);
    expect(peakMib() - before).to.be.below(ALLOWED_MIB);
  });
});
