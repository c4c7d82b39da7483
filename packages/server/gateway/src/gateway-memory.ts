// The most data that one stream may hold.

/**
 * The memory of one stream, in bytes: half of it for data on its way, half for records that the client holds. Each half can exceed its
 * limit by one batch or request, so that large records are delivered, too.
 */
export const MEMORY_PER_STREAM_BYTES = 512 * 1024;
