// Producer metrics as plain numbers: counters, followed by three gauges.

export interface ProducerMetrics {
  /** Records accepted by send(), sendOneWay() and sendBytes(). */
  recordsAccepted: number;
  recordsAcknowledged: number;
  recordsFailed: number;
  /** Batches passed to a connection, including retries. */
  batchesSent: number;
  /** Batches passed to a connection again. */
  batchesRetried: number;
  /** Batches split because they exceeded max.request.size after compression or the broker's limit. */
  batchesSplit: number;
  /** Responses that reported a batch as a duplicate. */
  duplicateBatches: number;
  /** Number of times a partition's producer epoch was raised. */
  epochBumps: number;
  requestsSent: number;
  /** Bytes sent after compression, including batch and request headers. */
  bytesSent: number;
  connectionsLost: number;
  /** Interceptor calls that threw an error. */
  interceptorErrors: number;
  /** Gauge: bytes in use of buffer.memory. */
  bufferedBytes: number;
  /** Gauge: records waiting for memory or metadata. */
  recordsWaiting: number;
  /** Gauge: requests waiting for a response. */
  requestsInFlight: number;
}

export function newProducerMetrics(): ProducerMetrics {
  return {
    recordsAccepted: 0,
    recordsAcknowledged: 0,
    recordsFailed: 0,
    batchesSent: 0,
    batchesRetried: 0,
    batchesSplit: 0,
    duplicateBatches: 0,
    epochBumps: 0,
    requestsSent: 0,
    bytesSent: 0,
    connectionsLost: 0,
    interceptorErrors: 0,
    bufferedBytes: 0,
    recordsWaiting: 0,
    requestsInFlight: 0,
  };
}
