// Kafka's index files have neither a length nor a CRC, so one that has lost entries looks valid. The manifest
// stores both for each of them.

import { crc32c } from '@tidemark/record';

/** The length in bytes and the CRC32C of the beginning of a file. Entries may have been appended since. */
export type Checksum = readonly [sizeBytes: number, crc: number];

export const checksumOf = (bytes: Uint8Array): Checksum => [bytes.length, crc32c(bytes)];

export function matchesChecksum(bytes: Uint8Array, [sizeBytes, crc]: Checksum): boolean {
  return bytes.length >= sizeBytes && crc32c(bytes, 0, sizeBytes) === crc;
}
