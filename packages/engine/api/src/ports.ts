// The ports through which requests log, measure and trace.

import type { ActivitySample } from '@tidemark/messages';
import type { ProduceTrace } from '@tidemark/replica';

/** A structured log. */
export interface RequestLogger {
  isLevelEnabled(level: 'debug'): boolean;
  debug(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** Counters of one kind of request. */
interface RequestCounters {
  /** Record bytes received and sent. */
  requestBytes: number;
  responseBytes: number;
  /** Currently open streams. */
  streams: number;
  observe(latencyMs: number, failed: boolean): void;
}

export interface RequestMetrics {
  rpc(name: string): RequestCounters;
  readonly security: {
    /** Counts a request, or a part of one, that an ACL has denied. */
    rejectedCall(reason: 'denied'): void;
    /** Counts a request or stream that a quota has delayed or rejected. */
    throttled(quota: string): void;
  };
}

/** The span of one request. Must be ended exactly once. */
export interface RequestSpan {
  /** `failure` is the first error in the response, or the thrown error. */
  end(attributes: Readonly<Record<string, string | number>>, failure?: string): void;
}

/**
 * Returns undefined for requests that are not traced. `traceParent` is the W3C trace context that the client
 * sent.
 */
export interface RequestTracing {
  /**
   * `receivedMs` is on the monotonic clock, so that the span includes the time the request waited for memory.
   */
  produce(traceParent: string | undefined, receivedMs: number): (RequestSpan & ProduceTrace) | undefined;
  /** Starts the span of a read. `name` is `fetch` for a long poll, or `push` for one message of a stream. */
  fetch(name: 'fetch' | 'push', traceParent: string | undefined): RequestSpan | undefined;
}

/** The size of the file system that holds a log directory. */
export interface LogDirSpace {
  /** Absolute path. */
  readonly path: string;
  readonly totalBytes: number;
  /** Free space for this user, in bytes. */
  readonly usableBytes: number;
}

/** The recent throughput, latency and backlog of a broker. `DescribeActivityResponse` explains the fields. */
export interface ActivityHistory {
  readonly intervalMs: number;
  readonly latencyBoundsMs: readonly number[];
  readonly samples: readonly ActivitySample[];
}
