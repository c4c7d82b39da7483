// Applies a topic's `compression.type` to the batches that brokers have packed for their clients.
//
// This is the last step before the append. So all stages read and rewrite plain records, and size limits and
// quotas do not depend on which records happen to share a batch. The `ValidationQueue` paces the work.

import { joinBytes, totalByteLength } from '@tidemark/core';
import { compressBatch, readBatchHeader, type CompressionType } from '@tidemark/record';
import type { PartitionBatches } from './job-batches.ts';
import type { PendingAppend } from './pending-append.ts';
import type { RulesOptions } from './validation-rules.ts';

/** Approximate time to compress a byte, in the unit of `BatchWorker.inlineBytes`. */
export const COMPRESSION_COST = { none: 0, lz4: 2, snappy: 2, zstd: 4, gzip: 16 } as const;
/** A batch that would block the event loop for longer than this stays as it is. It has a single record. */
const MAX_COST = 32 * 1024 * 1024;
/** A smaller batch gains too little for the fixed cost of a codec. */
const MIN_BYTES = 256;

/**
 * The size of the largest batch that a leader compresses. New leaders look for record IDs only up to this
 * size, so lowering it would lose the IDs of stored batches.
 */
export const maxCompressibleBytes = (type: CompressionType): number => MAX_COST / COMPRESSION_COST[type];

export const compressionFor = ({ request, partition }: PendingAppend): CompressionType =>
  request.isPackedByBroker === true ? partition.settings.compression : 'none';

/** Returns the batches for the log. No batch grows. */
export function compressStored(append: PendingAppend, { codecs, limits }: RulesOptions): PartitionBatches {
  const { stored } = append;
  const type = compressionFor(append);
  if (type === 'none' || codecs[type].loadFailure?.() !== undefined) return stored;
  const maxBytes = Math.min(limits.maxInflatedBatchBytes, maxCompressibleBytes(type));
  const parts = stored.batches.map(({ at, sizeBytes, compression, isControl }) => {
    const plain = stored.bytes.subarray(at, at + sizeBytes);
    if (compression !== 'none' || isControl || sizeBytes < MIN_BYTES || sizeBytes > maxBytes) return plain;
    const compressed = compressBatch(plain, type, codecs);
    return compressed.length < sizeBytes ? compressed : plain;
  });
  const sizeBytes = totalByteLength(parts);
  if (sizeBytes === stored.bytes.length) return stored;
  let end = 0;
  const batches = parts.map((part, index) => {
    end += part.length;
    return { ...stored.batches[index]!, ...readBatchHeader(part), at: end - part.length };
  });
  return { bytes: joinBytes(parts, sizeBytes), batches };
}
