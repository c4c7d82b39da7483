// Sends the queries on the event log of one queue over one stream, and repeats them on the next stream after
// an error or a change of leader.
//
// Contract: a query settles when it has a result, is cancelled or cannot succeed. It has no timeout of its
// own.
import { RetryTimer, SilenceTimer } from '@tidemark/async';
import { jobEventsTopicName, TidemarkError, type Timer } from '@tidemark/core';
import { errorFromDetail, errorFromStatus, logService } from '@tidemark/grpc';
import type {
  JobEventQuery,
  JobEventResultOutput,
  JobEventStreamRequest,
  JobEventStreamResponseOutput,
} from '@tidemark/messages';
import { StreamProbe } from '../connection/stream-probe.ts';
import type { CallStream } from '../connection/transport.ts';
import type { AdminContext } from '../admin/admin-context.ts';

export interface EventPage extends JobEventResultOutput {
  /** The topic ID of the event log. It changes if the queue is deleted and created again. */
  readonly topicId: string;
}

export interface PendingQuery {
  readonly page: Promise<EventPage>;
  /** Rejects `page` with `reason`, unless it has settled. */
  cancel(reason: unknown): void;
}

interface Pending {
  readonly query: JobEventQuery;
  readonly resolve: (page: EventPage) => void;
  readonly reject: (reason: unknown) => void;
}

interface OpenStream {
  readonly stream: CallStream<JobEventStreamRequest, JobEventStreamResponseOutput>;
  /**
   * The ID of the leader that the stream goes to, or -1 if no leader is known. The stream then goes to an
   * arbitrary broker, whose error explains why the topic has no leader.
   */
  readonly leaderId: number;
  readonly unsent: Set<number>;
  readonly cancelled: number[];
  hasSent: boolean;
  hasResponded: boolean;
}

/** The stream to a silent broker is replaced after this time. */
const RECONNECT_MS = 10_000;
/** A reader without queries closes after this time. */
const IDLE_SECONDS = 30;
const MAX_MESSAGE_QUERIES = 1_000;

export class JobEventReader {
  /** The highest `nextOffset` received on the open stream. All future events have at least this offset. */
  endOffset: number | undefined;
  /** The error that ended the last stream. It is cleared when a broker responds again. */
  lastError: TidemarkError | undefined;
  readonly #context: AdminContext;
  readonly #queue: string;
  readonly #topic: string;
  readonly #readerId: string;
  readonly #onClosed: () => void;
  readonly #pending = new Map<number, Pending>();
  readonly #retry: RetryTimer;
  readonly #stops: readonly (() => void)[];
  /**
   * Stops the metadata watch. It is set only if the connection is monitored; the reader then relies on the
   * watch and does not probe a silent broker.
   */
  #stopWatching: (() => void) | undefined;
  #topicId = '';
  #lastId = 0;
  #open: OpenStream | undefined;
  /**
   * The broker whose stream failed last. The reader reconnects to this broker only after the backoff, but to
   * a new leader at once.
   */
  #failedLeaderId: number | undefined;
  #probe: StreamProbe | undefined;
  readonly #idleTimer: SilenceTimer;
  #sendTimer: Timer | undefined;

  /**
   * `onClosed` is called when the reader was idle for a while or has failed. It takes no queries after that.
   */
  constructor(context: AdminContext, queue: string, readerId: string, onClosed: () => void) {
    const { metadata, clock, random } = context.wiring;
    this.#context = context;
    this.#queue = queue;
    this.#topic = jobEventsTopicName(queue);
    this.#readerId = readerId;
    this.#onClosed = onClosed;
    this.#retry = new RetryTimer(clock, { ...context.settings.retryBackoff, random }, () => this.#connect());
    metadata.use(this.#topic);
    this.#stops = [metadata.keepTopics(() => [this.#topic]), metadata.onChange(() => this.#followLeader())];
    this.#idleTimer = new SilenceTimer({
      clock,
      intervalMs: 1_000,
      hasProgressed: () => this.#pending.size > 0,
      isLost: (seconds) => seconds >= IDLE_SECONDS,
      onLost: () => this.close(new TidemarkError('NETWORK_EXCEPTION', 'the reader is idle')),
    });
    this.#retry.backOff();
    this.#followLeader();
  }

  query(query: Omit<JobEventQuery, 'correlationId'>): PendingQuery {
    const correlationId = (this.#lastId = (this.#lastId + 1) % 2 ** 31);
    const page = new Promise<EventPage>((resolve, reject) => {
      this.#pending.set(correlationId, { query: { correlationId, ...query }, resolve, reject });
    });
    this.#idleTimer.heard();
    this.#open?.unsent.add(correlationId);
    this.#sendSoon();
    const cancel = (reason: unknown): void => {
      const pending = this.#pending.get(correlationId);
      if (pending === undefined) return;
      this.#pending.delete(correlationId);
      if (this.#open?.unsent.delete(correlationId) === false) this.#open.cancelled.push(correlationId);
      this.#sendSoon();
      pending.reject(reason);
    };
    return { page, cancel };
  }

  close(error: TidemarkError): void {
    this.#disconnect();
    this.#idleTimer.cancel();
    this.#retry.close();
    for (const stop of this.#stops) stop();
    this.#stopWatching?.();
    this.#onClosed();
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }

  #followLeader(): void {
    const leader = this.#context.wiring.metadata.leader(this.#topic, 0);
    if (leader === undefined || leader.id === this.#failedLeaderId || leader.id === this.#open?.leaderId)
      return;
    this.#connect();
  }

  #connect(): void {
    const { metadata, connections, clock } = this.#context.wiring;
    this.#disconnect();
    this.#retry.cancel();
    this.#failedLeaderId = undefined;
    const { id: leaderId, address } = metadata.leader(this.#topic, 0) ?? {
      id: -1,
      address: metadata.anyAddress(),
    };
    const channel = connections.channel(address);
    if (channel.isMonitored === true) this.#stopWatching ??= metadata.watchTopics('tracked');
    const stream: OpenStream['stream'] = channel.stream(logService.JobEventStream);
    const unsent = new Set(this.#pending.keys());
    const open = { stream, leaderId, unsent, cancelled: [], hasSent: false, hasResponded: false };
    this.#open = open;
    if (channel.isMonitored !== true) {
      const onSilent = (silentMs: number): void => this.#onSilent(silentMs);
      this.#probe = new StreamProbe({ clock, stream, probe: () => this.#sendSoon(), onSilent });
    }
    stream.on('data', (response) => this.#receive(open, response));
    stream.on('error', (cause) => this.#failed(open, errorFromStatus(cause, address)));
    stream.on('end', () =>
      this.#failed(open, new TidemarkError('NETWORK_EXCEPTION', `${address} closed the stream`)),
    );
    this.#sendSoon();
  }

  #disconnect(): void {
    const open = this.#open;
    this.#open = undefined;
    this.endOffset = undefined;
    this.#sendTimer?.cancel();
    this.#sendTimer = undefined;
    this.#probe?.cancel();
    open?.stream.cancel();
  }

  #sendSoon(): void {
    if (this.#open !== undefined)
      this.#sendTimer ??= this.#context.wiring.clock.setTimer(0, () => this.#send());
  }

  /**
   * Sends the unsent queries and cancellations. If there are none, the empty message probes whether the
   * broker still responds.
   */
  #send(): void {
    const open = this.#open!;
    this.#sendTimer = undefined;
    const queries = [...open.unsent].map((id) => this.#pending.get(id)!.query);
    open.unsent.clear();
    do {
      const cancelled = open.cancelled.splice(0, MAX_MESSAGE_QUERIES);
      const message = { cancelled, queries: queries.splice(0, MAX_MESSAGE_QUERIES - cancelled.length) };
      const first = { queue: this.#queue, topicId: this.#topicId, readerId: this.#readerId };
      open.stream.write(open.hasSent ? message : { ...first, ...message });
      open.hasSent = true;
    } while (queries.length + open.cancelled.length > 0);
  }

  #receive(open: OpenStream, { error, topicId, results }: JobEventStreamResponseOutput): void {
    if (this.#open !== open) return;
    if (error !== null) {
      this.#failed(open, errorFromDetail(error)!);
      return;
    }
    open.hasResponded = true;
    this.#probe?.heard();
    this.lastError = undefined;
    if (topicId !== '') {
      this.#topicId = topicId;
      this.#retry.reset();
    }
    for (const result of results) {
      const pending = this.#pending.get(result.correlationId);
      this.#pending.delete(result.correlationId);
      if (result.error !== null) pending?.reject(errorFromDetail(result.error));
      else {
        this.endOffset = Math.max(this.endOffset ?? 0, result.nextOffset);
        pending?.resolve(Object.assign(result, { topicId }));
      }
    }
  }

  #failed(open: OpenStream, error: TidemarkError): void {
    if (this.#open !== open) return;
    const { metadata } = this.#context.wiring;
    // An authentication error on a stream that has worked before means that the session has expired. It can
    // be retried, because the next stream logs in again.
    const isExpired = open.hasResponded && error.error === 'SASL_AUTHENTICATION_FAILED';
    if (this.#pending.size === 0 || !(error.retriable || isExpired)) {
      this.close(error);
      return;
    }
    this.#disconnect();
    this.lastError = error;
    this.#failedLeaderId = open.leaderId;
    this.#retry.backOff();
    metadata.refreshSoon();
  }

  #onSilent(silentMs: number): void {
    const open = this.#open!;
    if (silentMs < RECONNECT_MS) {
      this.#context.wiring.metadata.doubt(open.leaderId);
      // The broker does not respond to a probe that has shared its message with a query.
      this.#sendSoon();
    } else {
      const text = `the leader of ${this.#topic} did not respond for ${silentMs} ms`;
      this.#failed(open, new TidemarkError('REQUEST_TIMED_OUT', text));
    }
  }
}
