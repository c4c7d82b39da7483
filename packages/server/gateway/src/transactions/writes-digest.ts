// Hashes the writes of a transaction in a canonical encoding, so that the digest does not depend on how the
// client's protobuf library serialized the request.

import { FieldWriter, byteString, text } from '@tidemark/codec';
import type { TopicRecordsOutput } from '@tidemark/messages';
import { digest } from './commit-history.ts';

/**
 * Returns the digest by which a retry of these writes is recognized. Do not change the encoding: digests are
 * persisted, so an upgraded broker would reject retries of earlier commits.
 */
export function digestWrites(writes: readonly TopicRecordsOutput[]): Buffer {
  const writer = new FieldWriter();
  const writeOptional = (bytes: Uint8Array | undefined): void => {
    writer.byte(bytes === undefined ? 0 : 1);
    if (bytes !== undefined) byteString.write(writer, bytes);
  };
  for (const { topic, partition = '', records } of writes) {
    text.write(writer, `${records.length} ${partition} ${topic}`);
    for (const { key, value, headers, timestampMs = '', deliverAtMs = '', delayMs = '' } of records) {
      text.write(writer, `${headers.length} ${timestampMs} ${deliverAtMs} ${delayMs}`);
      writeOptional(key);
      writeOptional(value);
      for (const header of headers) {
        text.write(writer, header.key);
        writeOptional(header.value);
      }
    }
  }
  return digest(writer.handOver());
}
