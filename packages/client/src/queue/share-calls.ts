// Sends the requests of a share consumer over one gRPC stream per broker, because a unary call costs several
// times as much as a stream message. Requests made in the same turn of the event loop share a message.
//
// Every call settles. If a call times out, the stream is closed, so that the broker locks no records for the
// abandoned call. The other calls on that stream then fail with NETWORK_EXCEPTION, and their outcome is
// unknown.
import { SilenceTimer } from '@tidemark/async';
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { errorFromStatus, logService } from '@tidemark/grpc';
import type {
  CancelledRecordsOutput,
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponseOutput,
  ShareCall,
  ShareCallResultOutput,
  ShareFetchRequest,
  ShareFetchResponseOutput,
  ShareStreamRequest,
  ShareStreamResponseOutput,
} from '@tidemark/messages';
import type { Connections } from '../connection/connections.ts';
import { watchDownload } from '../connection/download-watch.ts';
import type { CallStream } from '../connection/transport.ts';

type Stream = CallStream<ShareStreamRequest, ShareStreamResponseOutput>;

interface Pending {
  readonly timer: Timer;
  readonly resolve: (result: ShareCallResultOutput) => void;
  readonly reject: (error: TidemarkError) => void;
}

/** The stream to one broker. Replaced after an error. */
interface OpenStream {
  readonly address: string;
  readonly stream: Stream;
  readonly pending: Map<number, Pending>;
  /** When the last message arrived, if any did. */
  heardMs: number | undefined;
  /** The message that collects the calls of the current turn of the event loop. */
  next: NextMessage | undefined;
}

interface NextMessage {
  readonly calls: ShareCall[];
  endsWaits: boolean;
  readonly timer: Timer;
}

/** The maximum number of calls that brokers accept in one message. */
const MAX_CALLS = 16;
/** Soft limit on the total size of results and log lines in a message. The last call can exceed it. */
const MAX_CONTENT_BYTES = 1024 * 1024;

function contentBytes({ acknowledge }: ShareCall): number {
  let bytes = 0;
  for (const { acknowledgements = [] } of acknowledge?.partitions ?? []) {
    for (const { result, logs = [] } of acknowledgements)
      bytes += logs.reduce((sum, line) => sum + Buffer.byteLength(line), result?.length ?? 0);
  }
  return bytes;
}

/** How many of these calls fit into a message. */
function fittingCount(calls: readonly ShareCall[]): number {
  const maxCount = Math.min(calls.length, MAX_CALLS);
  let count = 0;
  for (let bytes = 0; count < maxCount && bytes < MAX_CONTENT_BYTES; count++)
    bytes += contentBytes(calls[count]!);
  return count;
}

export class ShareCalls {
  readonly #connections: Pick<Connections, 'channel'>;
  readonly #clock: Clock;
  readonly #streams = new Map<string, OpenStream>();
  readonly #onCancelled: ((records: CancelledRecordsOutput) => void) | undefined;
  readonly #onFenced: (() => void) | undefined;
  readonly #onPaused: (() => void) | undefined;
  #lastId = 0;

  constructor({
    connections,
    clock,
    onCancelled,
    onFenced,
    onPaused,
  }: {
    readonly connections: Pick<Connections, 'channel'>;
    readonly clock: Clock;
    readonly onCancelled?: (records: CancelledRecordsOutput) => void;
    readonly onFenced?: (() => void) | undefined;
    readonly onPaused?: () => void;
  }) {
    this.#onPaused = onPaused;
    this.#onFenced = onFenced;
    this.#onCancelled = onCancelled;
    this.#connections = connections;
    this.#clock = clock;
  }

  /** Rejects with REQUEST_TIMED_OUT after `timeoutMs`, and with NETWORK_EXCEPTION for transport errors. */
  async fetch(
    address: string,
    fetch: ShareFetchRequest,
    timeoutMs: number,
  ): Promise<ShareFetchResponseOutput> {
    const response = await this.#call(address, { fetch }, timeoutMs);
    return response.fetch ?? unexpected(address);
  }

  /**
   * Sends acknowledgements. Rejects with REQUEST_TIMED_OUT after `timeoutMs`, and with NETWORK_EXCEPTION for
   * transport errors.
   */
  async acknowledge(
    address: string,
    acknowledge: ShareAcknowledgeRequest,
    timeoutMs: number,
  ): Promise<ShareAcknowledgeResponseOutput> {
    const response = await this.#call(address, { acknowledge }, timeoutMs);
    return response.acknowledge ?? unexpected(address);
  }

  hasStream(address: string): boolean {
    return this.#streams.has(address);
  }

  /** Makes the broker respond to the pending fetches without waiting for records. */
  endWaits(address: string): void {
    const open = this.#streams.get(address);
    if (open !== undefined) this.#nextMessage(open).endsWaits = true;
  }

  /** Fails the pending calls. Idempotent. */
  close(): void {
    for (const open of [...this.#streams.values()]) {
      this.#end(open, new TidemarkError('NETWORK_EXCEPTION', 'the consumer is closed'));
    }
  }

  #call(address: string, request: ShareCall, timeoutMs: number): Promise<ShareCallResultOutput> {
    return new Promise((resolve, reject) => {
      const open = this.#streams.get(address) ?? this.#open(address);
      const correlationId = ++this.#lastId;
      const isDownloading = watchDownload(open.stream);
      // Extend the timeout while one large response is still downloading. If other messages have completed
      // recently, incoming bytes do not show that this call's response is arriving.
      const hasProgressed = (): boolean =>
        isDownloading() && this.#clock.monotonicMs() - (open.heardMs ?? -Infinity) > timeoutMs / 2;
      const onLost = (): void => {
        open.pending.delete(correlationId);
        const text = `${address} did not respond within ${timeoutMs} ms`;
        reject(new TidemarkError('REQUEST_TIMED_OUT', text));
        this.#end(open, new TidemarkError('NETWORK_EXCEPTION', `${text} to another request`));
      };
      const timer = new SilenceTimer({ clock: this.#clock, intervalMs: timeoutMs, hasProgressed, onLost });
      open.pending.set(correlationId, { timer, resolve, reject });
      this.#nextMessage(open).calls.push({ correlationId, ...request });
    });
  }

  #nextMessage(open: OpenStream): NextMessage {
    const send = (): void => {
      const { calls, endsWaits } = open.next!;
      open.next = undefined;
      for (let count = fittingCount(calls); count < calls.length; count = fittingCount(calls))
        open.stream.write({ calls: calls.splice(0, count) });
      open.stream.write({ calls, endsWaits });
    };
    return (open.next ??= { calls: [], endsWaits: false, timer: this.#clock.setTimer(0, send) });
  }

  /** Opens the stream to a broker. Throws NETWORK_EXCEPTION if the consumer is closed. */
  #open(address: string): OpenStream {
    const stream: Stream = this.#connections.channel(address).stream(logService.ShareStream);
    const open: OpenStream = { address, stream, pending: new Map(), heardMs: undefined, next: undefined };
    this.#streams.set(address, open);
    stream.on('data', ({ results, cancelled, fenced, paused }) => {
      if (this.#onFenced !== undefined && (fenced || results.some(isFenced))) this.#onFenced();
      open.heardMs = this.#clock.monotonicMs();
      if (cancelled !== null) this.#onCancelled?.(cancelled);
      // Defer the callback, which releases prefetched records. Records from an earlier message in this turn
      // of the event loop have not reached the consumer yet, and would be missed.
      if (paused && this.#onPaused !== undefined) this.#clock.setTimer(0, this.#onPaused);
      for (const result of results) {
        const pending = open.pending.get(result.correlationId);
        open.pending.delete(result.correlationId);
        pending?.timer.cancel();
        pending?.resolve(result);
      }
    });
    stream.on('error', (cause) => {
      const error = errorFromStatus(cause, address);
      // An authentication error on a working stream means that the login has expired. Make it retriable,
      // because the next stream logs in again.
      const isExpired = open.heardMs !== undefined && error.error === 'SASL_AUTHENTICATION_FAILED';
      this.#end(open, isExpired ? new TidemarkError('NETWORK_EXCEPTION', error.detail, { cause }) : error);
    });
    stream.on('end', () =>
      this.#end(open, new TidemarkError('NETWORK_EXCEPTION', `${address} closed the stream`)),
    );
    return open;
  }

  #end(open: OpenStream, error: TidemarkError): void {
    if (this.#streams.get(open.address) !== open) return;
    this.#streams.delete(open.address);
    open.next?.timer.cancel();
    open.stream.cancel();
    for (const { timer, reject } of open.pending.values()) {
      timer.cancel();
      reject(error);
    }
  }
}

const isFenced = ({ fetch, acknowledge }: ShareCallResultOutput): boolean =>
  (fetch ?? acknowledge)?.results.some(({ error }) => error?.name === 'FENCED_INSTANCE_ID') === true;

function unexpected(address: string): never {
  throw new TidemarkError('UNKNOWN_SERVER_ERROR', `${address} sent a response to another kind of request`);
}
