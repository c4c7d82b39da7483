// Sends the heartbeats of share consumers to their coordinators, over one stream for each broker. Heartbeats of one turn of the event loop share a
// message, and all of them stop waiting for news at the same time. So the number of messages does not grow with the number of idle consumers.
//
// Contract: every call settles. A call that is late or aborted does not affect the others.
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

/** How long a response may wait for a new assignment, in ms. The broker waits at most for its heartbeat interval. */
export const MAX_HEARTBEAT_WAIT_MS = 5_000;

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
  /** By correlation ID. */
  readonly unsent: Map<number, StreamedHeartbeat>;
  turnEnd: Timer | undefined;
  hasResponded: boolean;
}

export class ShareHeartbeats {
  readonly #options: ShareHeartbeatsOptions;
  /** The streams for new calls. */
  readonly #streams = new Map<string, OpenStream>();
  /** Keeps the heartbeats of different clients apart. */
  readonly #phaseMs: number;
  #lastId = 0;

  constructor(options: ShareHeartbeatsOptions) {
    this.#options = options;
    this.#phaseMs = options.random() * MAX_HEARTBEAT_WAIT_MS;
  }

  /** The `maxWaitMs` with which a heartbeat returns together with the others. */
  get waitMs(): number {
    return Math.ceil(this.#untilMultipleOf(MAX_HEARTBEAT_WAIT_MS));
  }

  /** Extends a pause between heartbeats by up to a half, so that it ends together with those that began at about the same time. */
  pauseMs(intervalMs: number): number {
    return intervalMs <= 0 ? 0 : intervalMs + this.#untilMultipleOf(intervalMs / 2);
  }

  /** Rejects like `Connection.unary`. Closing the connection fails the pending calls. */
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
        // The stream may be stuck. It ends with its last pending call.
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

  /** Throws NETWORK_EXCEPTION if the client is closed. */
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
      // The session has expired. The next stream logs in again, and fails with this error if it cannot.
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
