// The bytes of the journal's file: two copies of a header, followed by a ring of frames. A frame is what one
// write makes durable, and an entry in it is one write to a segment. A position counts the bytes of all laps
// of the ring, so a frame of an earlier lap never passes for a new one. All integers are big-endian.
//
//   header  CRC32C (4) version (4) journal ID (8) capacity (8) start position (8)
//   frame   CRC32C (4) size (4) journal ID (8) position (8) entries, padded to whole blocks
//   entry   key size (2) key, base offset of the segment (8) position in it (4) size (4) bytes

import { decodeUtf8, encodeUtf8, viewOf, type TopicId } from '@tidemark/core';
import { crc32c } from '@tidemark/record';

/** Headers and frames begin at multiples of this, so that no write touches a page of an earlier one. */
export const BLOCK_BYTES = 4096;
/** The file positions of the two copies of the header. */
export const HEADER_POSITIONS = [0, BLOCK_BYTES] as const;
/** The file position at which the ring begins. */
export const RING_POSITION = 2 * BLOCK_BYTES;
const FRAME_HEADER_BYTES = 24;

const VERSION = 1;
const HEADER_BYTES = 32;
const CRC_BYTES = 4;
const KEY_SIZE_BYTES = 2;
const ENTRY_FIELD_BYTES = 16;
const TOPIC_ID_LENGTH = 22;

export interface JournalHeader {
  /** Random, so that a client cannot write a record that looks like a frame. */
  readonly id: bigint;
  /** The size of the ring, a multiple of `BLOCK_BYTES`. */
  readonly capacityBytes: number;
  /** The position of the first frame that counts. The entries before it are void. */
  readonly start: number;
}

/** The log that an entry belongs to. */
export interface JournaledLog {
  readonly topicId: TopicId;
  readonly name: string;
}

/** Bytes that were written to the log file of a segment. */
export interface JournalEntry {
  readonly baseOffset: number;
  /** The position of the first part in the file. */
  readonly position: number;
  readonly parts: readonly Uint8Array[];
}

export const paddedBytes = (sizeBytes: number): number => Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES;

export function encodeHeader({ id, capacityBytes, start }: JournalHeader): Uint8Array {
  const block = new Uint8Array(BLOCK_BYTES);
  const view = viewOf(block);
  view.setUint32(4, VERSION);
  view.setBigUint64(8, id);
  view.setBigUint64(16, BigInt(capacityBytes));
  view.setBigUint64(24, BigInt(start));
  view.setUint32(0, crc32c(block, CRC_BYTES, HEADER_BYTES));
  return block;
}

/** Returns undefined if the block is not a valid header. */
export function decodeHeader(block: Uint8Array): JournalHeader | undefined {
  const view = viewOf(block);
  if (view.getUint32(0) !== crc32c(block, CRC_BYTES, HEADER_BYTES) || view.getUint32(4) !== VERSION)
    return undefined;
  return {
    id: view.getBigUint64(8),
    capacityBytes: Number(view.getBigUint64(16)),
    start: Number(view.getBigUint64(24)),
  };
}

export const encodeKey = ({ topicId, name }: JournaledLog): Uint8Array => encodeUtf8(topicId + name);

export function decodeKey(key: string): JournaledLog {
  return { topicId: key.slice(0, TOPIC_ID_LENGTH) as TopicId, name: key.slice(TOPIC_ID_LENGTH) };
}

/** The size of an entry whose parts have `sizeBytes` in total. */
export const entryBytes = (key: Uint8Array, sizeBytes: number): number =>
  KEY_SIZE_BYTES + key.length + ENTRY_FIELD_BYTES + sizeBytes;

/** Collects entries in a buffer that is used again for each frame. */
export class FrameBuilder {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The size of the frame so far, without padding. */
  sizeBytes = FRAME_HEADER_BYTES;

  /** `maxBytes` must be a multiple of `BLOCK_BYTES`. */
  constructor(maxBytes: number) {
    this.#bytes = new Uint8Array(maxBytes);
    this.#view = viewOf(this.#bytes);
  }

  /** Copies the entry. The caller must check that it fits. */
  add(key: Uint8Array, { baseOffset, position, parts }: JournalEntry): void {
    this.#view.setUint16(this.sizeBytes, key.length);
    this.#bytes.set(key, this.sizeBytes + KEY_SIZE_BYTES);
    const fieldsAt = this.sizeBytes + KEY_SIZE_BYTES + key.length;
    let end = fieldsAt + ENTRY_FIELD_BYTES;
    for (const part of parts) {
      this.#bytes.set(part, end);
      end += part.length;
    }
    this.#view.setBigUint64(fieldsAt, BigInt(baseOffset));
    this.#view.setUint32(fieldsAt + 8, position);
    this.#view.setUint32(fieldsAt + 12, end - fieldsAt - ENTRY_FIELD_BYTES);
    this.sizeBytes = end;
  }

  /** Returns the padded frame, which is valid until the next `add`, and begins another one. */
  finish(id: bigint, position: number): Uint8Array {
    const { sizeBytes } = this;
    this.sizeBytes = FRAME_HEADER_BYTES;
    this.#view.setUint32(4, sizeBytes);
    this.#view.setBigUint64(8, id);
    this.#view.setBigInt64(16, BigInt(position));
    this.#view.setUint32(0, crc32c(this.#bytes, CRC_BYTES, sizeBytes));
    return this.#bytes.subarray(0, paddedBytes(sizeBytes)).fill(0, sizeBytes);
  }
}

/** The size that the block's frame claims to have, or 0 if no frame of this journal begins there. */
export function claimedFrameBytes(block: Uint8Array, id: bigint): number {
  const view = viewOf(block);
  return view.getBigUint64(8) === id ? view.getUint32(4) : 0;
}

/** Returns the frame at the beginning of `bytes` without its padding, if it is whole and belongs there. */
export function frameAt(bytes: Uint8Array, id: bigint, position: number): Uint8Array | undefined {
  const view = viewOf(bytes);
  if (Number(view.getBigInt64(16)) !== position) return undefined;
  const sizeBytes = claimedFrameBytes(bytes, id);
  if (sizeBytes < FRAME_HEADER_BYTES || sizeBytes > bytes.length) return undefined;
  return view.getUint32(0) === crc32c(bytes, CRC_BYTES, sizeBytes) ? bytes.subarray(0, sizeBytes) : undefined;
}

/** The entries of a valid frame with their keys. The parts are views of the frame. */
export function* entriesOf(frame: Uint8Array): Generator<readonly [key: string, entry: JournalEntry]> {
  const view = viewOf(frame);
  for (let at = FRAME_HEADER_BYTES; at < frame.length;) {
    const fieldsAt = at + KEY_SIZE_BYTES + view.getUint16(at);
    const key = decodeUtf8(frame.subarray(at + KEY_SIZE_BYTES, fieldsAt));
    const bytesAt = fieldsAt + ENTRY_FIELD_BYTES;
    at = bytesAt + view.getUint32(fieldsAt + 12);
    const baseOffset = Number(view.getBigUint64(fieldsAt));
    yield [key, { baseOffset, position: view.getUint32(fieldsAt + 8), parts: [frame.subarray(bytesAt, at)] }];
  }
}
