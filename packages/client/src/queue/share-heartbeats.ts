// Sends the heartbeats of share consumers to their coordinators, over one stream per broker.
//
// A heartbeat is a long poll for a new assignment. All polls of a client are timed to end together, and
// heartbeats sent in the same turn of the event loop share a message. So the number of messages does not grow
// with the number of idle consumers.
//
// Every call settles. A call that times out or is aborted does not affect other calls.
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { errorFromStatus, groupService, type CallOptions } from '@tidemark/grpc';
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponseOutput,
  ShareGroupHeartbeatStreamRequest,
  ShareGroupHeartbeatStreamResponseOutput,
  StreamedHeartbeat,
} from '@tidemark/messages';
import type { Connections } from '../connection/connections.ts';
import type { CallStream } from '../connection/transport.ts';

/**
 * How long a response may wait for a new assignment, in ms. The broker waits at most for its heartbeat
 * interval.
 */
export const MAX_HEARTBEAT_WAIT_MS = 5_000;
/**
 * The schedules of the clients in one process differ by multiples of this time. A broker runs hundreds of
 * clients, which then share its wake-ups and its writes to the coordinator.
 */
const PHASE_STEP_MS = 1_000;

export interface ShareHeartbeatsOptions {
  readonly connections: Pick<Connections, 'channel'>;
  readonly clock: Clock;
  readonly random: () => number;
}

type Settle = (outcome: ShareGroupHeartbeatResponseOutput | Error) => void;

interface OpenStream {
  readonly address: string;
  readonly stream: CallStream<ShareGroupHeartbeatStreamRequest, ShareGroupHeartbeatStreamResponseOutput>;
  readonly pending: Map<number, Settle>;
  /** Map from correlation ID to the heartbeats for the next message. */
  readonly unsent: Map<number, StreamedHeartbeat>;
  turnEnd: Timer | undefined;
  hasResponded: boolean;
}

export class ShareHeartbeats {
  readonly #options: ShareHeartbeatsOptions;
  /** Map from broker address to the stream that new heartbeats use. */
  readonly #streams = new Map<string, OpenStream>();
  /**
   * A random shift of the heartbeat schedule, so that different clients do not all send at the same moment.
   */
  readonly #phaseMs: number;
  #lastId = 0;

  constructor(options: ShareHeartbeatsOptions) {
    this.#options = options;
    this.#phaseMs = PHASE_STEP_MS * Math.floor((options.random() * MAX_HEARTBEAT_WAIT_MS) / PHASE_STEP_MS);
  }

  /**
   * The `maxWaitMs` that makes a heartbeat sent now return at the same time as the client's other heartbeats.
   */
  get waitMs(): number {
    return Math.ceil(this.#untilMultipleOf(MAX_HEARTBEAT_WAIT_MS));
  }

  /**
   * Returns the pause before the next heartbeat. It is up to 50% longer than `intervalMs`, so that the pauses
   * of several consumers end together and their heartbeats share a message.
   */
  pauseMs(intervalMs: number): number {
    return intervalMs <= 0 ? 0 : intervalMs + this.#untilMultipleOf(intervalMs / 2);
  }

  /**
   * Sends one heartbeat. Rejects with REQUEST_TIMED_OUT after `timeoutMs`, with the signal's reason, or with
   * the error of the stream.
   */
  send(
    address: string,
    request: ShareGroupHeartbeatRequest,
    { timeoutMs, signal }: Pick<CallOptions, 'signal'> & { readonly timeoutMs: number },
  ): Promise<ShareGroupHeartbeatResponseOutput> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const { clock } = this.#options;
      const open = this.#streams.get(address) ?? this.#open(address);
      const correlationId = ++this.#lastId;
      const settle: Settle = (outcome) => {
        timer.cancel();
        signal?.removeEventListener('abort', abort);
        open.unsent.delete(correlationId);
        open.pending.delete(correlationId);
        if (open.pending.size === 0 && this.#streams.get(address) !== open) open.stream.cancel();
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      const abort = (): void => settle(signal!.reason as Error);
      const timer = clock.setTimer(timeoutMs, () => {
        // The stream may be stuck, so new calls get a new one. The old stream is cancelled when its last call
        // has settled.
        this.#retire(open);
        settle(new TidemarkError('REQUEST_TIMED_OUT', `${address} did not respond within ${timeoutMs} ms`));
      });
      signal?.addEventListener('abort', abort);
      open.pending.set(correlationId, settle);
      open.unsent.set(correlationId, { correlationId, request });
      open.turnEnd ??= clock.setTimer(0, () => {
        open.turnEnd = undefined;
        if (open.unsent.size > 0) open.stream.write({ heartbeats: [...open.unsent.values()] });
        open.unsent.clear();
      });
    });
  }

  #untilMultipleOf(periodMs: number): number {
    return periodMs - ((this.#options.clock.monotonicMs() + this.#phaseMs) % periodMs);
  }

  /** Opens the heartbeat stream to a broker. Throws NETWORK_EXCEPTION if the client is closed. */
  #open(address: string): OpenStream {
    const stream: OpenStream['stream'] = this.#options.connections
      .channel(address)
      .stream(groupService.ShareGroupHeartbeatStream);
    const open: OpenStream = {
      address,
      stream,
      pending: new Map(),
      unsent: new Map(),
      turnEnd: undefined,
      hasResponded: false,
    };
    this.#streams.set(address, open);
    const fail = (error: TidemarkError): void => {
      this.#retire(open);
      for (const settle of open.pending.values()) settle(error);
    };
    stream.on('data', ({ results }) => {
      open.hasResponded = true;
      for (const { correlationId, response } of results) {
        if (response !== null) open.pending.get(correlationId)?.(response);
      }
    });
    stream.on('error', (cause) => {
      const error = errorFromStatus(cause, address);
      // An authentication error on a working stream means that the login has expired. Make it retriable,
      // because the next stream logs in again.
      const isExpired = open.hasResponded && error.error === 'SASL_AUTHENTICATION_FAILED';
      fail(isExpired ? new TidemarkError('NETWORK_EXCEPTION', error.detail, { cause }) : error);
    });
    stream.on('end', () => fail(new TidemarkError('NETWORK_EXCEPTION', `${address} closed the stream`)));
    return open;
  }

  #retire(open: OpenStream): void {
    if (this.#streams.get(open.address) === open) this.#streams.delete(open.address);
  }
}
