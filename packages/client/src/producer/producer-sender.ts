// Sends queued batches, using the `ProduceStreams` of each leader. `ProduceResponseHandler` handles the
// responses. Event-driven: new batches, responses, metadata changes and expired backoffs call `wake`, and a
// single pass then sends everything that may be sent. A new leader ends the backoff of its partition and of
// the leading broker.
import { BufferPool, DeadlineTimer, TidemarkError, type Timer, qualifiedName } from '@tidemark/core';
import { encodeProduceStreamRequest, type ProduceEntry } from '@tidemark/grpc';
import type { BuildOptions, Codecs } from '@tidemark/record';
import type { Connections } from '../connection/connections.ts';
import type { Leader, TopicInfo } from '../metadata/cluster-info.ts';
import { LeaderBackoff } from '../metadata/leader-backoff.ts';
import { isOvergrown } from './batch-growth.ts';
import type { PartitionQueue } from './partition-queue.ts';
import { ProduceConnection, type ProduceResponse } from './produce-connection.ts';
import {
  ProduceResponseHandler,
  type ProduceResponseHandlerOptions,
  type SentBatches,
} from './produce-response-handler.ts';
import { ProduceStreams } from './produce-streams.ts';
import type { ProducerBatch } from './producer-batch.ts';

export interface SenderOptions extends Omit<ProduceResponseHandlerOptions, 'onGivenBack'> {
  readonly codecs: Codecs;
  readonly connections: Connections;
  /** See `ProducerOptions`. */
  readonly isolatesTopics: boolean;
  /**
   * Called before a queue's next batch is sent, with the topic's current metadata. The callback may remove
   * batches from the queue.
   */
  readonly beforeSend: ((queue: PartitionQueue, topic: TopicInfo) => void) | undefined;
  /** A batch was not sent because it is overdue. This must remove its overdue records, and call `wake`. */
  readonly onOverdue: () => void;
}

type Stream = ProduceConnection<readonly SentBatches[]>;

/** A request that is being put together. */
interface NextRequest {
  readonly sent: SentBatches[];
  readonly entries: ProduceEntry[];
  bytes: number;
}

interface Broker {
  readonly id: number;
  readonly address: string;
  readonly streams: ProduceStreams<readonly SentBatches[]>;
  /** The client exceeds its quota on this broker until this time. */
  throttledUntilMs: number;
  /** Delays the next attempt after the connection has failed. */
  readonly backoff: LeaderBackoff;
  /**
   * Since when the broker has accepted nothing despite waiting batches, in monotonic time. Undefined if it
   * accepts them.
   */
  stuckSinceMs: number | undefined;
  /** When the broker was last observed to be stuck, in monotonic time. */
  stuckAtMs: number;
  /**
   * Maximum request size that the broker accepts: `max.request.size`, or less after it has rejected a
   * request.
   */
  maxRequestBytes: number;
}

/**
 * Maximum number of streams to one broker with `isolatesTopics`. If more topics are busy, they share streams.
 */
const MAX_STREAMS = 32;
/** Limit for the unused request frames that a producer keeps, in bytes. */
const MAX_IDLE_FRAME_BYTES = 4 * 1024 * 1024;
/**
 * How long a former leader may take to respond for its batches. A live broker rejects them as soon as it
 * learns about the election. A frozen or disconnected one would hold them until request.timeout.ms.
 */
const DEPOSED_RESPONSE_MS = 500;
/** Replaces `DEPOSED_RESPONSE_MS` for a broker that was already slow when the new leader became known. */
const SLOW_DEPOSED_RESPONSE_MS = 100;

/** Upper estimate of the request bytes per partition in addition to batches and topic name. */
const ENTRY_OVERHEAD_BYTES = 96;

export class ProducerSender {
  /**
   * The queue whose jobs this producer's transactions complete, if any. While it is set, records ignore quota
   * throttling, because delaying an open transaction would also block readers. The caller instead checks
   * `isThrottled` before it begins the next transaction.
   */
  sourceQueue: string | undefined;
  readonly #options: SenderOptions;
  readonly #outcomes: ProduceResponseHandler;
  readonly #build: BuildOptions;
  readonly #ready = new Set<PartitionQueue>();
  readonly #brokers = new Map<number, Broker>();
  /**
   * Map from a stream to the timer that abandons it. A stream has a timer while it has batches in flight for
   * partitions that its broker no longer leads.
   */
  readonly #deposedTimers = new Map<Stream, Timer>();
  readonly #frames: BufferPool;
  #nextCorrelationId = 1;
  #scheduled = false;
  readonly #timer: DeadlineTimer;
  #closed = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#frames = new BufferPool({ maxIdleBytes: options.settings.freesBuffers ? 0 : MAX_IDLE_FRAME_BYTES });
    const { compression, transactionalId } = options.settings;
    this.#build = { compression, codecs: options.codecs, isTransactional: transactionalId !== '' };
    this.#outcomes = new ProduceResponseHandler({
      ...options,
      onGivenBack: (queue) => this.markReady(queue),
    });
    this.#timer = new DeadlineTimer(options.clock, () => this.wake());
  }

  /** The queue has a batch to send. */
  markReady(queue: PartitionQueue): void {
    this.#ready.add(queue);
    this.wake();
  }

  /** The queue has no batch to send any more. */
  forget(queue: PartitionQueue): void {
    this.#ready.delete(queue);
  }

  /**
   * Schedules one pass after the current task. Call this after any change that may allow a batch to be sent.
   */
  wake(): void {
    if (this.#scheduled || this.#closed) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      if (!this.#closed) this.#drain();
    });
  }

  /**
   * Whether the broker has accepted nothing for partitioner.availability.timeout.ms despite waiting batches
   * (KIP-794). If no more batches are waiting, this expires after a similar time, so that the broker gets
   * another chance.
   */
  isUnavailable(brokerId: number): boolean {
    const { settings, clock } = this.#options;
    const { availabilityTimeoutMs } = settings;
    const broker = this.#brokers.get(brokerId);
    if (availabilityTimeoutMs === 0 || broker?.stuckSinceMs === undefined) return false;
    const now = clock.monotonicMs();
    // While batches are waiting, the broker is tried at least this often.
    const triedMs = 2 * Math.max(settings.reconnectBackoff.maxMs, settings.retryBackoff.maxMs);
    const believedMs = Math.max(availabilityTimeoutMs, triedMs);
    return now - broker.stuckSinceMs >= availabilityTimeoutMs && now - broker.stuckAtMs <= believedMs;
  }

  isThrottled(brokerId: number): boolean {
    return this.throttledUntilMs(brokerId) > this.#options.clock.monotonicMs();
  }

  /** Returns the end of the last throttle time that the broker has reported, in monotonic time, or 0. */
  throttledUntilMs(brokerId: number): number {
    return this.#brokers.get(brokerId)?.throttledUntilMs ?? 0;
  }

  /** Call this when partitions may have new leaders. */
  leadersChanged(): void {
    for (const broker of this.#brokers.values())
      for (const stream of broker.streams.all) this.#watchDeposed(broker, stream);
    this.wake();
  }

  /** With acks=0, resolves once all written requests have arrived or their connections have failed. */
  async finish(): Promise<void> {
    if (this.#options.settings.acks !== 0) return;
    await Promise.all(this.#streams().map((stream) => stream.finish()));
  }

  /** Closes all connections without reporting batches in flight. */
  close(): void {
    this.#closed = true;
    this.#timer.cancel();
    for (const timer of this.#deposedTimers.values()) timer.cancel();
    for (const stream of this.#streams()) stream.close();
    this.#brokers.clear();
  }

  #streams(): readonly Stream[] {
    return [...this.#brokers.values()].flatMap(({ streams }) => streams.all);
  }

  #drain(): void {
    const { settings, clock, identity, metadata } = this.#options;
    if (this.#ready.size === 0) return;
    const id = identity?.current();
    // `wake` is called when the producer id arrives.
    if (identity !== undefined && id === undefined) return;
    const now = clock.monotonicMs();
    // Streams whose send window had no room for a batch. They take nothing more in this pass, so that small
    // batches cannot starve a large batch.
    const full = new Set<Stream>();
    let hasOverdue = false;
    let progress = true;
    while (progress) {
      progress = false;
      const requests = new Map<Stream, NextRequest>();
      for (const queue of [...this.#ready]) {
        const topic = metadata.topic(queue.topic);
        if (topic !== undefined) {
          queue.goesTo(topic.id);
          this.#options.beforeSend?.(queue, topic);
        }
        const batch = queue.next;
        if (batch === undefined) {
          if (queue.waiting === 0) this.#ready.delete(queue);
          continue;
        }
        if (batch.isOverdue(now)) {
          hasOverdue = true;
          continue;
        }
        const broker = this.#route(queue, now);
        if (broker === undefined) continue;
        const stream = broker.streams.choose(queue, requests);
        if (stream === undefined) stuck(broker, now);
        if (stream === undefined || queue.windowUsed >= settings.maxBatchesInFlight) continue;
        if (full.has(stream)) continue;
        if (id !== undefined && queue.rejects(id.producerId)) {
          identity?.replace(id);
          this.wake();
          continue;
        }
        if (!this.#fitsRequest(queue, batch, stream)) {
          progress = true;
          continue;
        }
        let request = requests.get(stream);
        if (request === undefined) requests.set(stream, (request = { sent: [], entries: [], bytes: 0 }));
        const size = batch.builder.sizeBytes + ENTRY_OVERHEAD_BYTES + queue.topic.length;
        if (request.bytes > 0 && request.bytes + size > broker.maxRequestBytes) {
          // Batches that did not fit go first in the next request.
          progress = true;
          continue;
        }
        const isAlone = stream.inFlight === 0 && request.bytes === 0;
        if (!isAlone && request.bytes + size > stream.freeBytes) {
          full.add(stream);
          stuck(broker, now);
          continue;
        }
        const freeBytes = Math.min(broker.maxRequestBytes, stream.freeBytes) - request.bytes;
        const batches = this.#take(queue, id, freeBytes, now);
        for (const taken of batches) request.bytes += taken.bytes.length;
        request.bytes += ENTRY_OVERHEAD_BYTES + queue.topic.length;
        request.entries.push(this.#entry(queue, batches, broker));
        request.sent.push({ queue, batches });
        // Move the queue to the end, so that others go first next time.
        this.#ready.delete(queue);
        if (queue.waiting > 0) this.#ready.add(queue);
      }
      for (const [stream, { sent, entries }] of requests) {
        if (sent.length === 0) continue;
        this.#send(stream, sent, entries);
        progress = true;
      }
    }
    if (hasOverdue) this.#options.onOverdue();
  }

  /**
   * Checks max.request.size against the compressed batch. Most batches are smaller even without compression
   * and need not be built here. A batch above the limit is split, or fails if it contains a single record.
   * One that has grown too much is split too.
   */
  #fitsRequest(queue: PartitionQueue, batch: ProducerBatch, stream: Stream): boolean {
    const { settings } = this.#options;
    if (batch.attempts > 0) return true;
    const mustSplit = isOvergrown(queue, batch, stream.windowBytes, settings);
    if (!mustSplit && batch.builder.sizeBytes <= settings.maxRequestBytes) return true;
    if (batch === queue.open) queue.closeOpen();
    const sizeBytes = batch.build(this.#build).length;
    if (!mustSplit && sizeBytes <= settings.maxRequestBytes) return true;
    this.#outcomes.tooLarge(queue, batch, sizeBytes);
    return false;
  }

  /** Returns the broker to send to. Undefined if the leader is unknown or busy, or if the queue is paused. */
  #route(queue: PartitionQueue, now: number): Broker | undefined {
    const { metadata } = this.#options;
    const learnedAt = metadata.learnedAt(queue.topic, queue.partition);
    const pausedUntilMs = queue.backoff.endsAt(now, learnedAt);
    if (pausedUntilMs !== undefined) {
      this.#timer.setAt(pausedUntilMs);
      return undefined;
    }
    const leader = metadata.leader(queue.topic, queue.partition);
    if (leader === undefined) {
      metadata.refreshSoon();
      return undefined;
    }
    // Wait for the old leader's responses. Otherwise, a batch that it still appends could be stored after a
    // later one.
    if (queue.inFlight > 0 && queue.leaderId !== leader.id) return undefined;
    const broker = this.#broker(leader);
    broker.backoff.resetIfNewLeader(learnedAt);
    const throttledUntilMs = this.sourceQueue === undefined ? broker.throttledUntilMs : 0;
    const notBeforeMs = Math.max(broker.backoff.endsAt(now, learnedAt) ?? 0, throttledUntilMs);
    if (notBeforeMs <= now) return broker;
    this.#timer.setAt(notBeforeMs);
    stuck(broker, now);
    return undefined;
  }

  #broker({ id, address }: Leader): Broker {
    const known = this.#brokers.get(id);
    if (known?.address === address) return known;
    if (known !== undefined && known.streams.all.some(({ inFlight }) => inFlight > 0)) return known;
    for (const stream of known?.streams.all ?? []) stream.close();
    const { settings, clock, connections, isolatesTopics } = this.#options;
    const broker: Broker = {
      id,
      address,
      throttledUntilMs: 0,
      backoff: new LeaderBackoff(),
      stuckSinceMs: undefined,
      stuckAtMs: 0,
      maxRequestBytes: settings.maxRequestBytes,
      streams: new ProduceStreams(
        isolatesTopics ? MAX_STREAMS : 1,
        () =>
          new ProduceConnection({
            channel: connections.channel(address),
            clock,
            frames: this.#frames,
            requestTimeoutMs: settings.requestTimeoutMs,
            window: settings.maxInFlight,
            onResponse: (sent, response) => this.#onResponse(broker, sent, response),
            onBroken: (requests, error) => this.#broken(broker, requests, error),
            onSlow: () => this.#options.metadata.doubt(id),
            onThrottle: (throttleMs) => {
              broker.throttledUntilMs = clock.monotonicMs() + throttleMs;
              this.wake();
            },
          }),
      ),
    };
    this.#brokers.set(id, broker);
    return broker;
  }

  /**
   * Takes the next batch and those behind it that fit into the request. They are appended, replicated and
   * synced together. A batch that was sent before goes alone, because a leader that already has it responds
   * only for that batch.
   */
  #take(
    queue: PartitionQueue,
    id: { readonly producerId: number; readonly producerEpoch: number } | undefined,
    freeBytes: number,
    nowMs: number,
  ): readonly ProducerBatch[] {
    const { settings, metrics } = this.#options;
    const taken: ProducerBatch[] = [];
    let bytes = 0;
    for (;;) {
      const { batch, identity } = queue.take(id);
      batch.seal(identity, this.#build);
      metrics.batchesSent += 1;
      if (batch.attempts > 1) metrics.batchesRetried += 1;
      taken.push(batch);
      bytes += batch.bytes.length;
      const { next } = queue;
      if (next === undefined || batch.attempts > 1 || next.attempts > 0 || settings.retries === 0) break;
      if (queue.windowUsed >= settings.maxBatchesInFlight || bytes + next.builder.sizeBytes > freeBytes)
        break;
      if (next.isOverdue(nowMs) || isOvergrown(queue, next, freeBytes, settings)) break;
    }
    return taken;
  }

  #entry(queue: PartitionQueue, batches: readonly ProducerBatch[], broker: Broker): ProduceEntry {
    const { connections, metadata } = this.#options;
    queue.leaderId = broker.id;
    return {
      topic: qualifiedName(connections.namespace, queue.topic),
      topicId: metadata.topic(queue.topic)?.id ?? '',
      partition: queue.partition,
      currentLeaderEpoch: metadata.partition(queue.topic, queue.partition)?.leaderEpoch ?? -1,
      batches: batches.map(({ bytes }) => bytes),
      canSplit: this.#outcomes.canSplit(batches[0]!),
    };
  }

  #send(stream: Stream, sent: readonly SentBatches[], entries: readonly ProduceEntry[]): void {
    const { settings, metrics } = this.#options;
    const correlationId = this.#nextCorrelationId++;
    for (const { batches } of sent) for (const batch of batches) batch.uncopied += 1;
    const message = encodeProduceStreamRequest(
      correlationId,
      settings.acks,
      settings.requestTimeoutMs,
      entries,
      () => {
        for (const { batches } of sent) for (const batch of batches) batch.uncopied -= 1;
      },
      traceParentOf(sent),
      qualifiedName(this.#options.connections.namespace, settings.transactionalId),
      this.sourceQueue && qualifiedName(this.#options.connections.namespace, this.sourceQueue),
    );
    metrics.requestsSent += 1;
    metrics.requestsInFlight += 1;
    metrics.bytesSent += message.length;
    stream.send(correlationId, message, sent, settings.acks !== 0);
  }

  #onResponse(broker: Broker, sent: readonly SentBatches[], response: ProduceResponse | undefined): void {
    const { metrics, clock } = this.#options;
    metrics.requestsInFlight -= 1;
    broker.backoff.reset();
    broker.stuckSinceMs = undefined;
    if (response !== undefined && response.throttleMs > 0) {
      broker.throttledUntilMs = clock.monotonicMs() + response.throttleMs;
    }
    this.#outcomes.onResponse(sent, response);
    this.wake();
  }

  /**
   * Limits how long a former leader may hold batches. This requires idempotence: the new leader either has
   * the batches that the old one appended, or truncates them, and knows their sequence numbers in both cases.
   * Requests also contain the leader epoch, so that the old leader rejects late ones.
   */
  #watchDeposed(broker: Broker, stream: Stream): void {
    const { clock, identity } = this.#options;
    if (identity === undefined || this.#deposedTimers.has(stream)) return;
    const isForeign = (sent: readonly SentBatches[]): boolean =>
      sent.some(({ queue }) => this.#outcomes.leadsElsewhere(queue));
    const foreign = [...stream.requests].filter(isForeign);
    if (foreign.length === 0) return;
    const graceMs = stream.isSlow ? SLOW_DEPOSED_RESPONSE_MS : DEPOSED_RESPONSE_MS;
    const timer = clock.setTimer(graceMs, () => {
      this.#deposedTimers.delete(stream);
      const left = new Set(stream.requests);
      if (foreign.some((sent) => left.has(sent))) {
        const text = `${broker.address} did not respond within ${graceMs} ms for a partition that it no longer leads`;
        stream.abandon(new TidemarkError('REQUEST_TIMED_OUT', text));
      }
      this.#watchDeposed(broker, stream);
    });
    this.#deposedTimers.set(stream, timer);
  }

  #broken(broker: Broker, requests: readonly (readonly SentBatches[])[], error: TidemarkError): void {
    const { metrics, clock, settings, metadata } = this.#options;
    metrics.connectionsLost += 1;
    metrics.requestsInFlight -= requests.length;
    // The throttle time belonged to the failed stream, which can no longer deliver quota changes. The next
    // response contains a new one.
    broker.throttledUntilMs = 0;
    stuck(broker, clock.monotonicMs());
    broker.backoff.begin(settings.reconnectBackoff, this.#options);
    metadata.doubt(broker.id);
    const rejected = error.error === 'MESSAGE_TOO_LARGE' ? largestOf(requests) : undefined;
    if (rejected !== undefined) {
      broker.maxRequestBytes = Math.min(broker.maxRequestBytes, Math.floor(bytesOf(rejected) / 2));
    }
    const unknown = new TidemarkError('NETWORK_EXCEPTION', error.detail, { cause: error });
    // This error promises that nothing was stored, which only the response to a request can do.
    const isRefusal = error.error === 'THROTTLING_QUOTA_EXCEEDED';
    for (const sent of requests) {
      // The largest request was certainly rejected. If it contains a single batch, that batch is too large.
      // The other requests may have been stored.
      const isIt = sent === rejected && sent.length === 1 && sent[0]!.batches.length === 1;
      this.#outcomes.lost(sent, isIt || (rejected === undefined && !isRefusal) ? error : unknown);
    }
    this.wake();
  }
}

function bytesOf(sent: readonly SentBatches[]): number {
  let bytes = 0;
  for (const { batches } of sent) for (const batch of batches) bytes += batch.bytes.length;
  return bytes;
}

function largestOf(requests: readonly (readonly SentBatches[])[]): readonly SentBatches[] | undefined {
  const [largest] = [...requests].sort((a, b) => bytesOf(b) - bytesOf(a));
  return largest;
}

function stuck(broker: Broker, nowMs: number): void {
  broker.stuckSinceMs ??= nowMs;
  broker.stuckAtMs = nowMs;
}

/** The broker creates one span per request, in the trace of the first traced record. */
function traceParentOf(sent: readonly SentBatches[]): string {
  for (const { batches } of sent)
    for (const { traceParent } of batches) if (traceParent !== '') return traceParent;
  return '';
}
