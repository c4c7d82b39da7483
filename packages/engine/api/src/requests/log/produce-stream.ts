// LogService.ProduceStream: appends requests in the order in which they arrive and responds to each one when
// its acks are satisfied, possibly out of order. Reading pauses while too many requests of the stream are in
// flight, no memory is free, or the client is over a quota. The transport's flow control then
// slows the producer down.

import type { LongWork, MemoryAccount } from '@tidemark/async';
import { invariant, type BufferLease } from '@tidemark/core';
import {
  MalformedRequest,
  THROTTLE_CORRELATION_ID,
  type ProduceStreamResponseData,
  type ProduceStreamRequestOutput,
} from '@tidemark/messages';
import { HANDLER_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { CallerQuotas } from '../../quotas/client-quotas.ts';
import { longWork, MIN_LONG_PARTITIONS } from '../../scheduling.ts';
import type { CallerTraffic } from '../../traffic/traffic-meter.ts';
import {
  recordBytes,
  requestMemoryBytes,
  retainRecords,
  sourceQueue,
  startProduce,
  type ProduceArrival,
} from './produce-partitions.ts';
import { producePermission, type ProducePermission } from './produce-permission.ts';

/**
 * Maximum number and size of the requests in flight on one stream. High enough to keep a disk busy, and low
 * enough to bound the memory for one client.
 */
const MAX_IN_FLIGHT = 256;
const MAX_IN_FLIGHT_BYTES = 16 * 1024 * 1024;
/**
 * Maximum number of responses that the client has not read. At the limit its requests are not read either.
 */
const MAX_UNREAD_RESPONSES = 1024;
/**
 * Maximum number of partitions in unread responses. A partition takes 2 bytes in a request, but 300 in a
 * response.
 */
const MAX_UNREAD_RESULTS = 10_000;
/**
 * The client is only notified of an earlier end of its throttle time if the difference is at least this long,
 * in ms.
 */
const MIN_EARLIER_MS = 50;

interface AcceptedRequest {
  readonly arrival: ProduceArrival;
  readonly lease: BufferLease;
  readonly memory: MemoryAccount;
  /** This is set if the request has `MIN_LONG_PARTITIONS` or more, and therefore takes turns. */
  readonly work: LongWork | undefined;
}

function inOwnTurn<T>(work: LongWork | undefined, pending: Promise<T>): Promise<T> {
  if (work === undefined) return pending;
  return pending.then(async (result) => {
    await work.pause();
    return result;
  });
}

/** The heap of a request in flight, and of each of its partitions with its result. */
const REQUEST_BYTES = 2 * 1024;
const PARTITION_BYTES = 1024;

type Stream = MessageStream<ProduceStreamRequestOutput, ProduceStreamResponseData>;

export const produceStream = defineStream({
  name: 'ProduceStream',
  cost: HANDLER_BYTES,
  borrowsBytes: true,
  open: (context: BrokerContext, stream: Stream): StreamHandler => new ProduceStream(context, stream),
});

class ProduceStream implements StreamHandler {
  readonly #context: BrokerContext;
  readonly #stream: Stream;
  readonly #permission: ProducePermission;
  readonly #quota: CallerQuotas;
  readonly #traffic: CallerTraffic;
  #inFlight = 0;
  #inFlightBytes = 0;
  #unread = 0;
  #unreadResults = 0;
  #ended = false;
  #closed = false;
  /** A received request is waiting for memory or its turn. Nothing is read in the meantime. */
  #waiting = false;
  #draining = false;
  /** The client is over a quota. Nothing is read until the quota allows it. */
  #throttled = false;
  /**
   * True if the last request belongs to a transaction that completes a job and may exceed the byte quota. The
   * next request is then read even though the stream is throttled.
   */
  #overdraws = false;
  /** End of the throttle time that was last sent to the client, in ms on the monotonic clock. */
  #reportedUntilMs = -Infinity;
  #onDrained: (() => void) | undefined;

  constructor(context: BrokerContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    const { caller } = stream;
    this.#permission = producePermission(context, caller);
    this.#quota = context.quotas.of(caller);
    this.#traffic = context.traffic.of(caller);
    stream.onMessage((message) => this.#onMessage(message));
    stream.onHalfClose(() => {
      this.#ended = true;
      this.#maybeEnd();
    });
    // Another stream of the client may already have used up the quota.
    const throttleMs = this.#reportThrottle();
    if (throttleMs > 0) this.#announce(throttleMs);
  }

  close(): void {
    this.#closed = true;
  }

  /** Stops reading and resolves when all accepted requests have completed. */
  drain(): Promise<void> {
    this.#draining = true;
    this.#stream.pause();
    if (this.#inFlight === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  /** The transport charges a request that waits for memory, until the returned promise has settled. */
  #onMessage(message: ProduceStreamRequestOutput): Promise<void> | undefined {
    if (this.#closed) return undefined;
    const { request } = message;
    if (request === null) {
      this.#fail(new MalformedRequest('a message has no request'));
      return undefined;
    }
    const receivedMs = this.#context.clock.monotonicMs();
    const bytes = recordBytes(request);
    const traceParent = message.traceparent || this.#stream.traceParent;
    const arrival = { bytes, receivedMs, traceParent, traffic: this.#traffic, quota: this.#quota };
    const lease = retainRecords(request, bytes);
    const heapBytes = REQUEST_BYTES + request.partitions.length * PARTITION_BYTES;
    const bufferBytes = requestMemoryBytes(request, bytes);
    const memory = this.#context.memoryShares.openData(this.#stream, 'append', heapBytes, bufferBytes);
    const work =
      request.partitions.length < MIN_LONG_PARTITIONS
        ? undefined
        : longWork(this.#context, this.#stream.caller);
    const run = () => this.#run(message.correlationId, request, { arrival, lease, memory, work });
    this.#inFlight += 1;
    this.#inFlightBytes += bytes;
    this.#waiting = work !== undefined || !memory.tryCharge(heapBytes, bufferBytes);
    if (!this.#waiting) void run();
    this.#flow();
    if (!this.#waiting) return undefined;
    return inOwnTurn(work, memory.wait(heapBytes, bufferBytes)).then(async (isGranted) => {
      if (isGranted && !memory.isClosed) await run();
      else {
        lease.release();
        this.#inFlight -= 1;
        this.#inFlightBytes -= bytes;
        if (!this.#closed) this.#fail(memory.shortageError(heapBytes, bufferBytes));
      }
      this.#waiting = false;
      // The slices of a long request may have used up a quota.
      this.#throttle();
      this.#flow();
    });
  }

  /** Returns a promise if the next request must wait until all partitions of this one have started. */
  #run(
    correlationId: number,
    request: NonNullable<ProduceStreamRequestOutput['request']>,
    { arrival, lease, memory, work }: AcceptedRequest,
  ): Promise<unknown> | undefined {
    // The batches stay in the write queue even if the stream ends, so they stay charged, too.
    memory.hold();
    const release = (): void => {
      lease.release();
      memory.release(0, memory.bufferBytes);
      memory.unhold();
    };
    const { bytes } = arrival;
    const { clock, metrics } = this.#context;
    const startedMs = clock.monotonicMs();
    const rpc = metrics.rpc('ProduceStream');
    rpc.requestBytes += bytes;
    this.#quota.use('producer_byte_rate', bytes);
    const done = (): void => {
      memory.close();
      this.#inFlight -= 1;
      this.#inFlightBytes -= bytes;
      this.#flow();
      this.#maybeEnd();
    };
    let started: Promise<unknown> | undefined;
    try {
      const produce = startProduce(this.#context, request, arrival, this.#permission, work);
      const { acks, results, released } = produce;
      started = produce.started;
      void released.then(release);
      inOwnTurn(work, results).then(
        (results) => {
          const isRejected = results.some((each) => each.error !== undefined);
          rpc.observe(clock.monotonicMs() - startedMs, isRejected);
          if (acks !== 'none') {
            this.#respond({ correlationId, response: { results, throttleMs: this.#reportThrottle() } });
          } else if (isRejected) this.#stream.onRejected?.();
          done();
        },
        (thrown: unknown) => {
          this.#fail(thrown);
          done();
        },
      );
    } catch (thrown) {
      release();
      this.#fail(thrown);
      done();
    }
    this.#overdraws =
      sourceQueue(request, this.#permission) !== undefined &&
      this.#quota.mayOverdraw() &&
      this.#quota.waitMs('request_percentage') === 0;
    this.#throttle();
    return started;
  }

  /**
   * Stops reading while the client is over a quota. Further requests fill the HTTP/2 window and then stay
   * with the client.
   */
  #throttle(): void {
    const quota = this.#quota;
    if (this.#throttled || this.#throttleMs === 0) return;
    this.#throttled = true;
    this.#flow();
    const isClosed = (): boolean => this.#closed;
    const ready = Promise.all([
      quota.ready('producer_byte_rate', isClosed),
      quota.ready('request_percentage', isClosed),
    ]);
    void ready.then(() => {
      this.#throttled = false;
      this.#reportReleased();
      this.#flow();
    });
  }

  get #throttleMs(): number {
    return Math.max(this.#quota.waitMs('producer_byte_rate'), this.#quota.waitMs('request_percentage'));
  }

  /**
   * Computes the throttle time when the response is sent, because the quota may have changed since the
   * request.
   */
  #reportThrottle(): number {
    const throttleMs = this.#throttleMs;
    if (throttleMs === 0) return 0;
    this.#reportedUntilMs = this.#context.clock.monotonicMs() + throttleMs;
    // Other streams of the client may have used up the quota, in which case this stream is not throttled yet.
    this.#throttle();
    return throttleMs;
  }

  /**
   * The client waits for the throttle time it has received. If a quota change ends the wait earlier, this
   * message notifies it.
   */
  #reportReleased(): void {
    const earlierMs = this.#reportedUntilMs - this.#context.clock.monotonicMs();
    this.#reportedUntilMs = -Infinity;
    if (earlierMs < MIN_EARLIER_MS || this.#stream.isClosed) return;
    this.#announce(0);
  }

  #announce(throttleMs: number): void {
    this.#respond({ correlationId: THROTTLE_CORRELATION_ID, response: { results: [], throttleMs } });
  }

  #respond(response: ProduceStreamResponseData): void {
    if (this.#closed || this.#stream.isClosed) return;
    const results = response.response.results.length;
    this.#unread += 1;
    this.#unreadResults += results;
    this.#stream.send(response, () => {
      this.#unread -= 1;
      this.#unreadResults -= results;
      this.#flow();
    });
  }

  /** Pauses or resumes reading. */
  #flow(): void {
    if (this.#closed) return;
    const full =
      this.#draining ||
      (this.#throttled && !this.#overdraws) ||
      this.#waiting ||
      this.#inFlight >= MAX_IN_FLIGHT ||
      this.#inFlightBytes >= MAX_IN_FLIGHT_BYTES ||
      this.#unread >= MAX_UNREAD_RESPONSES ||
      this.#unreadResults >= MAX_UNREAD_RESULTS;
    if (full) this.#stream.pause();
    else this.#stream.resume();
  }

  #maybeEnd(): void {
    invariant(this.#inFlight >= 0, 'a request is completed once');
    if (this.#inFlight === 0) this.#onDrained?.();
    if (this.#ended && this.#inFlight === 0 && !this.#closed) this.#stream.end();
  }

  #fail(thrown: unknown): void {
    this.#stream.fail(thrown);
    this.#closed = true;
  }
}
