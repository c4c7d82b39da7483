// The promise that workers make about the jobs that they fetch ahead.

/**
 * A worker starts or releases a job within this time after it was locked, even if the worker is cut off. Rate
 * limits, timeouts, pauses and drains rely on that.
 */
export const MAX_PREFETCHED_MS = 1_000;
