// The limit on the entries of a request with records, which brokers enforce and clients can check.

/**
 * Maximum number of partitions, plain records and headers in one request. An empty one takes 2 bytes on the
 * wire but about 200 bytes in memory, so the limit on the request size is not sufficient. The limit is part
 * of `tidemark.v1`, and is the same for brokers of all versions.
 */
export const MAX_PRODUCE_ENTRIES = 100_000;
