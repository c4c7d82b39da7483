// Splits large offset requests. A coordinator writes the result of one request into one batch, which is
// limited by `max.message.bytes`. A larger request is divided into several that each fit.
//
// Contract: no part exceeds a batch, unless a single offset does. The parts are handled in order without
// other requests in between. After a crash some parts may be missing; each offset is valid on its own.

import type { GroupReply, GroupRequest, OffsetToCommit } from '@tidemark/group';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';

export type GroupResponse = GroupReply['response'];

export type OffsetsRequest = WithoutRequestId<
  Extract<GroupRequest, { readonly type: 'commitOffsets' | 'deleteOffsets' | 'refreshOffsets' }>
>;

export interface OffsetChunkLimits {
  readonly maxBatchBytes: number;
  /** `offset.metadata.max.bytes`. A refresh writes metadata that is not part of the request. */
  readonly offsetMetadataMaxBytes: number;
}

/** Size of an offset record in the log without its strings, including the record overhead. */
export const OFFSET_RECORD_BYTES = 96;
const BATCH_HEADER_BYTES = 61;
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const MAX_UNIT_BYTES = 3;

export function splitOffsetsRequest(
  request: OffsetsRequest,
  { maxBatchBytes, offsetMetadataMaxBytes }: OffsetChunkLimits,
): readonly OffsetsRequest[] {
  const ownBytes = MAX_UNIT_BYTES * request.groupId.length + OFFSET_RECORD_BYTES;
  const maxBytes = maxBatchBytes - BATCH_HEADER_BYTES;
  if (request.type === 'commitOffsets') {
    const bytesOf = ({ topic, metadata }: OffsetToCommit): number =>
      ownBytes + topic.length + MAX_UNIT_BYTES * metadata.length;
    // A seek also writes records that remove members to the same batch, so leave room for them.
    const offsetsBytes = request.isSeek === true ? maxBytes / 4 : maxBytes;
    return cutAt(request.offsets, offsetsBytes, bytesOf).map((offsets) => ({ ...request, offsets }));
  }
  const partitionBytes = ownBytes + (request.type === 'refreshOffsets' ? offsetMetadataMaxBytes : 0);
  const chunks = cutAt(request.partitions, maxBytes, ({ topic }) => partitionBytes + topic.length);
  return chunks.map((partitions) => ({ ...request, partitions }));
}

/** Combines the responses of all parts: an error if any part failed. The whole request can be repeated. */
export function mergeOffsetsResponses(responses: readonly GroupResponse[]): GroupResponse {
  const failed = responses.find(({ ok }) => !ok);
  if (failed !== undefined) return failed;
  return {
    ok: true,
    partitions: responses.flatMap((response) => ('partitions' in response ? response.partitions : [])),
  };
}

/**
 * Splits `all` into consecutive chunks of at most `maxBytes`. A larger item gets a chunk of its own. An empty
 * input gives one empty chunk.
 */
function cutAt<T>(
  all: readonly T[],
  maxBytes: number,
  bytesOf: (one: T) => number,
): readonly (readonly T[])[] {
  const chunks: T[][] = [];
  let chunk: T[] = [];
  let sizeBytes = 0;
  for (const one of all) {
    const bytes = bytesOf(one);
    if (chunk.length > 0 && sizeBytes + bytes > maxBytes) {
      chunks.push(chunk);
      chunk = [];
      sizeBytes = 0;
    }
    chunk.push(one);
    sizeBytes += bytes;
  }
  return [...chunks, chunk];
}
