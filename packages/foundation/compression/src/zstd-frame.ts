// Parses the headers of Zstandard frames (RFC 8878, section 3.1) to limit the decompressed size and the
// window before a decoder allocates memory. The computed size is exact if the frames declare their content
// size. Otherwise it is an upper bound derived from the blocks, as for Java clients, which do not write the
// content size.

const MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a50;
const MAX_BLOCK_BYTES = 128 * 1024;

/**
 * Compressors write one frame per batch. The limit bounds the time that a million empty frames would take.
 */
const MAX_FRAMES = 1000;

interface ZstdFrames {
  readonly kind: 'frames';
  /** Maximum decompressed size of all frames, in bytes. */
  readonly maxBytes: number;
  /**
   * Minimum decompressed size according to the headers, in bytes. If it exceeds the caller's limit, the data
   * can be rejected without decompressing it.
   */
  readonly minBytes: number;
  /** The start of each frame, including skippable ones, and the end of the last one. */
  readonly bounds: readonly number[];
  /** Positions of the window descriptors that request more than `allowedWindowBytes`. */
  readonly wideWindowsAt: readonly number[];
  /** The largest requested window, in bytes. In a single-segment frame, the window is the content size. */
  readonly widestWindowBytes: number;
}

export type ZstdFrameSizes = ZstdFrames | { readonly kind: 'broken'; readonly cause: string };

interface FrameHeader {
  /** The position after the header. */
  readonly end: number;
  /** Position of the window descriptor, or -1 in a single-segment frame. */
  readonly windowAt: number;
  readonly windowBytes: number;
  /** The declared content size, or -1. */
  readonly contentBytes: number;
  readonly hasChecksum: boolean;
}

const broken = (cause: string): ZstdFrameSizes => ({ kind: 'broken', cause });

/** `bytes` must consist of one or more complete frames. */
export function measureZstd(bytes: Uint8Array, allowedWindowBytes: number): ZstdFrameSizes {
  const wideWindowsAt: number[] = [];
  const bounds: number[] = [];
  let maxBytes = 0;
  let minBytes = 0;
  let widestWindowBytes = 0;
  let at = 0;
  if (bytes.length === 0) return broken('it is empty');
  while (at < bytes.length) {
    if (bytes.length - at < 8) return broken('it is truncated');
    if (bounds.length === MAX_FRAMES)
      return broken(`it has more than ${MAX_FRAMES} frames; use a single frame`);
    bounds.push(at);
    const magic = uint32(bytes, at);
    if ((magic & 0xfffffff0) >>> 0 === SKIPPABLE_MAGIC) {
      at += 8 + uint32(bytes, at + 4);
      if (at > bytes.length) return broken('a skippable frame is truncated');
      continue;
    }
    if (magic !== MAGIC) return broken(`at byte ${at} there is no Zstandard frame`);
    const header = readFrameHeader(bytes, at + 4);
    if (typeof header === 'string') return broken(header);
    if (header.windowBytes > allowedWindowBytes && header.windowAt >= 0) wideWindowsAt.push(header.windowAt);
    widestWindowBytes = Math.max(widestWindowBytes, header.windowBytes);
    const blocks = measureBlocks(bytes, header);
    if (typeof blocks === 'string') return broken(blocks);
    minBytes += header.contentBytes < 0 ? blocks.minBytes : header.contentBytes;
    maxBytes += header.contentBytes < 0 ? blocks.maxBytes : header.contentBytes;
    at = blocks.end;
  }
  bounds.push(at);
  return { kind: 'frames', maxBytes, minBytes, bounds, wideWindowsAt, widestWindowBytes };
}

function readFrameHeader(bytes: Uint8Array, start: number): FrameHeader | string {
  const descriptor = bytes[start]!;
  const isSingleSegment = (descriptor & 0x20) !== 0;
  if ((descriptor & 0x08) !== 0) return 'its frame header has a reserved bit set';
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3]!;
  const contentSizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6]!;
  const windowAt = isSingleSegment ? -1 : start + 1;
  let at = start + (isSingleSegment ? 1 : 2);
  if (at + dictionaryBytes + contentSizeBytes > bytes.length) return 'its frame header is truncated';
  for (let index = 0; index < dictionaryBytes; index++) {
    if (bytes[at + index] !== 0) return 'it needs a dictionary';
  }
  at += dictionaryBytes;
  let contentBytes = contentSizeBytes === 0 ? -1 : contentSizeBytes === 2 ? 256 : 0;
  for (let index = 0; index < contentSizeBytes; index++)
    contentBytes += bytes[at + index]! * 2 ** (8 * index);
  at += contentSizeBytes;
  let windowBytes = contentBytes;
  if (windowAt >= 0) {
    const window = bytes[windowAt]!;
    const base = 2 ** (10 + (window >> 3));
    windowBytes = base + (base / 8) * (window & 7);
  }
  return { end: at, windowAt, windowBytes, contentBytes, hasChecksum: (descriptor & 0x04) !== 0 };
}

function measureBlocks(
  bytes: Uint8Array,
  header: FrameHeader,
): { minBytes: number; maxBytes: number; end: number } | string {
  const maxBlockBytes = Math.min(MAX_BLOCK_BYTES, header.windowBytes);
  let at = header.end;
  let minBytes = 0;
  let maxBytes = 0;
  for (let isLast = false; !isLast;) {
    if (at + 3 > bytes.length) return 'a block header is truncated';
    const word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
    isLast = (word & 1) !== 0;
    const type = (word >> 1) & 3;
    const size = word >> 3;
    if (type === 3) return 'a block has the reserved type';
    if (size > maxBlockBytes) return `a block of ${size} bytes is larger than ${maxBlockBytes}`;
    at += 3 + (type === 1 ? 1 : size);
    // Raw and run-length blocks contain their decompressed size. A compressed block can have up to the
    // maximum.
    minBytes += type === 2 ? 0 : size;
    maxBytes += type === 2 ? maxBlockBytes : size;
  }
  if (header.hasChecksum) at += 4;
  if (at > bytes.length) return 'a block is truncated';
  return { minBytes, maxBytes, end: at };
}

function uint32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}
