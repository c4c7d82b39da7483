// Identifies the content of a transaction, whichever library has encoded its request.

import { FieldWriter, byteString, text } from '@tidemark/codec';
import type { TopicRecordsOutput } from '@tidemark/messages';
import { digest } from './commit-history.ts';

/** Digests are stored, so a change of this encoding makes brokers refuse retries during an upgrade. */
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
