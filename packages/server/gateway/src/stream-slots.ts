// Limits the number of streams, because each of them has its own client with its own buffers.

import { SharedCapacity } from '@tidemark/core';

/**
 * The memory of one stream, in bytes: half of it for data on its way, half for records that the client holds. Each half can exceed its
 * limit by one batch or request, so that large records are delivered, too.
 */
export const MEMORY_PER_STREAM_BYTES = 512 * 1024;

/** `maxBytes` is the memory for all streams (`record.streams.max.bytes`). */
export const streamSlots = (maxBytes: number): SharedCapacity =>
  new SharedCapacity(Math.floor(maxBytes / MEMORY_PER_STREAM_BYTES));
