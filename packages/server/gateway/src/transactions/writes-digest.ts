// Hashes the writes of a transaction in a canonical encoding, so that the digest does not depend on how the
// client's protobuf library serialized the request.

import { createHash } from 'node:crypto';
import type { LongWork } from '@tidemark/async';
import { FieldWriter, text } from '@tidemark/codec';
import type { TopicRecordsOutput } from '@tidemark/messages';
import { DIGEST_BYTES } from './commit-history.ts';

/** The encoding is hashed in pieces of about this size, so that a large request is not copied as a whole. */
const PIECE_BYTES = 256 * 1024;

/**
 * Returns the digest by which a retry of these writes is recognized. Do not change the encoding: digests are
 * persisted, so an upgraded broker would reject retries of earlier commits.
 */
export async function digestWrites(
  writes: readonly TopicRecordsOutput[],
  work: Pick<LongWork, 'pause'>,
): Promise<Buffer> {
  const hash = createHash('sha256');
  let writer = new FieldWriter();
  let pieceBytes = 0;
  const flush = (): void => {
    hash.update(writer.handOver());
    writer = new FieldWriter();
  };
  const writeOptional = (bytes: Uint8Array | undefined): void => {
    writer.byte(bytes === undefined ? 0 : 1);
    if (bytes === undefined) return;
    writer.unsigned(bytes.length);
    pieceBytes += bytes.length;
    if (pieceBytes < PIECE_BYTES) writer.bytes(bytes);
    else {
      flush();
      hash.update(bytes);
    }
  };
  for (const { topic, partition = '', records } of writes) {
    text.write(writer, `${records.length} ${partition} ${topic}`);
    for (const { key, value, headers, timestampMs = '', deliverAtMs = '', delayMs = '' } of records) {
      text.write(writer, `${headers.length} ${timestampMs} ${deliverAtMs} ${delayMs}`);
      writeOptional(key);
      writeOptional(value);
      for (const header of headers) {
        text.write(writer, header.key);
        pieceBytes += header.key.length;
        writeOptional(header.value);
      }
      if (pieceBytes < PIECE_BYTES) continue;
      flush();
      pieceBytes = 0;
      await work.pause();
    }
  }
  return hash.update(writer.handOver()).digest().subarray(0, DIGEST_BYTES);
}
