// Consumer metrics as plain numbers: counters, followed by two gauges.

export interface ConsumerMetrics {
  batchesConsumed: number;
  /** Size of the consumed batches as stored, including headers. */
  bytesConsumed: number;
  connectionsLost: number;
  /**
   * Number of times the log was truncated below the consumer's position, so that it resumed at the point of
   * divergence (KIP-320).
   */
  truncations: number;
  /** Offsets that were deleted before they were read. */
  offsetsDeletedUnread: number;
  /** Gauge: bytes that were fetched but not yet delivered. */
  prefetchedBytes: number;
  /** Gauge: partitions that cannot be read. The application receives each error once. */
  partitionsInError: number;
}

export function newConsumerMetrics(): ConsumerMetrics {
  return {
    batchesConsumed: 0,
    bytesConsumed: 0,
    connectionsLost: 0,
    truncations: 0,
    offsetsDeletedUnread: 0,
    prefetchedBytes: 0,
    partitionsInError: 0,
  };
}
