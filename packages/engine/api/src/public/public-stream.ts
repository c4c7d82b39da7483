// What all streams of the public API have in common: heartbeats in both directions, and an end with a status
// when the client is silent or the broker cannot serve. Heartbeats are messages, because proxies answer
// HTTP/2 pings.

import { TidemarkError } from '@tidemark/core';
import type { Heartbeat, LivenessOutput } from '@tidemark/messages';
import type { MessageStream, StreamDefinition, StreamHandler } from '../message-stream.ts';
import type { NodeContext } from '../node-context.ts';
import { END_MS, type OpenStream } from './public-calls.ts';
import { StreamLiveness, type LivenessListener } from './stream-liveness.ts';

export type PublicStreamContext = Pick<NodeContext, 'clock' | 'publicCalls' | 'scheduler'>;

/**
 * What the start of a stream counts in the scheduler. Most of its work comes later, with the responses to the
 * requests that it sends. If thousands of returning streams began together, those requests would time out.
 */
const START_MS = 2.5;

interface PublicResponse {
  heartbeat?: Heartbeat | null;
}

export interface PublicStreamDefinition<Context, Received, Sent> extends StreamDefinition<
  Context,
  Received,
  Sent
> {
  /** Finds the field `liveness` in the first request. */
  readonly liveness: (first: NoInfer<Received>) => LivenessOutput | null | undefined;
}

/**
 * Declares a stream of the public API. Its handler sees no heartbeats. At a shutdown, the handler's `drain`
 * is called once, while the broker still leads its partitions, and the stream then ends with UNAVAILABLE.
 */
export function definePublicStream<
  Context extends PublicStreamContext,
  Received extends object,
  Sent extends PublicResponse,
>(definition: PublicStreamDefinition<Context, Received, Sent>): StreamDefinition<Context, Received, Sent> {
  return {
    name: definition.name,
    cost: definition.cost,
    borrowsBytes: definition.borrowsBytes,
    open(context, transport, onDenied) {
      const error = context.publicCalls.check();
      if (error !== undefined) {
        transport.fail(error);
        return {};
      }
      const stream = new PublicStream(context, transport, definition.liveness);
      stream.attach(() => definition.open(context, stream, onDenied));
      return stream;
    },
  };
}

class PublicStream<Received extends object, Sent extends PublicResponse>
  implements MessageStream<Received, Sent>, StreamHandler, OpenStream, LivenessListener
{
  readonly caller;
  readonly memory;
  readonly traceParent;
  readonly #context: PublicStreamContext;
  readonly #transport: MessageStream<Received, Sent>;
  readonly #liveness: StreamLiveness;
  /** Extracts the heartbeat settings from the first request. Undefined once the first request has arrived. */
  #findLiveness: ((first: Received) => LivenessOutput | null | undefined) | undefined;
  #handler: StreamHandler | undefined;
  #onHalfClose: (() => void) | undefined;
  #draining: Promise<void> | undefined;
  #isPaused = false;
  #isHalfClosed = false;
  #hasEnded = false;

  constructor(
    context: PublicStreamContext,
    transport: MessageStream<Received, Sent>,
    findLiveness: (first: Received) => LivenessOutput | null | undefined,
  ) {
    this.caller = transport.caller;
    this.memory = transport.memory;
    this.traceParent = transport.traceParent;
    this.#context = context;
    this.#transport = transport;
    this.#findLiveness = findLiveness;
    this.#liveness = new StreamLiveness(
      context.clock,
      context.publicCalls.listening,
      this,
      this.caller.connection?.sequence,
    );
    context.publicCalls.add(this);
    transport.onArriving?.(() => this.#heard());
    transport.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#liveness.excuseClient();
      if (!this.isClosed) this.#onHalfClose?.();
    });
  }

  attach(open: () => StreamHandler): void {
    this.#context.scheduler.prepay(START_MS);
    this.#attempt(() => (this.#handler = open()));
  }

  get isClosed(): boolean {
    return this.#hasEnded || this.#transport.isClosed;
  }

  get isBehind(): boolean {
    return this.#transport.isBehind;
  }

  onMessage(listener: (message: Received) => unknown): void {
    this.#transport.onMessage((message) => {
      if (this.isClosed) return undefined;
      return this.#attempt(() => {
        const isHeartbeat = 'kind' in message && message.kind === 'heartbeat';
        if (!isHeartbeat) this.#configure(message);
        this.#heard();
        return isHeartbeat ? undefined : listener(message);
      });
    });
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  pause(): void {
    this.#isPaused = true;
    this.#liveness.excuseClient();
    this.#transport.pause();
  }

  resume(): void {
    if (this.#isPaused && !this.#isHalfClosed) this.#liveness.expectClient();
    this.#isPaused = false;
    this.#transport.resume();
  }

  send(message: Sent, taken?: () => void): void {
    this.#liveness.sent();
    this.#transport.send(message, taken);
  }

  sent(message: Sent): Promise<void> {
    this.#liveness.sent();
    return this.#transport.sent(message);
  }

  end(): void {
    if (!this.isClosed) this.#transport.end();
    this.#stop();
  }

  fail(thrown: unknown): void {
    // On a closed stream, an expected error is dropped, because only the first status reaches the client. Any
    // other exception is a bug, and is still passed on so that it gets reported.
    if (!this.isClosed || !(thrown instanceof TidemarkError)) this.#transport.fail(thrown);
    this.#stop();
  }

  reset(): void {
    this.#transport.reset();
    this.#stop();
  }

  drain(): Promise<void> {
    this.#draining ??= this.#handler?.drain?.() ?? Promise.resolve();
    return this.#draining;
  }

  close(): void {
    this.#context.scheduler.prepay(END_MS);
    this.#stop();
    this.#handler?.close?.();
  }

  onHeartbeatDue(): void {
    // Heartbeats must not pile up behind a message that the client has not taken.
    if (!this.isBehind) this.#transport.send({ heartbeat: {} } as Sent);
  }

  onClientSilent(error: TidemarkError): void {
    if (this.#transport.hasWaitingMessage === true) this.#liveness.expectClient();
    // If the client is not reading, reset the stream. An error status would be queued behind the unread
    // messages, and the handler would hold on to the client's work meanwhile.
    else if (this.isBehind) this.reset();
    else this.fail(error);
  }

  #heard(): void {
    if (this.#findLiveness === undefined && !this.#isPaused) this.#liveness.expectClient();
  }

  #attempt(work: () => unknown): unknown {
    try {
      return work();
    } catch (thrown) {
      this.fail(thrown);
      return undefined;
    }
  }

  #configure(message: Received): void {
    if (this.#findLiveness === undefined) return;
    const liveness = this.#findLiveness(message);
    this.#findLiveness = undefined;
    if (this.#transport.hasSingleRequest === true && liveness?.clientTimeoutMs) {
      const text = `liveness.client_timeout_ms is ${liveness.clientTimeoutMs}, but the client of this call cannot send heartbeats; leave it at 0`;
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    this.#liveness.configure(liveness ?? {});
  }

  #stop(): void {
    this.#hasEnded = true;
    this.#liveness.stop();
    this.#context.publicCalls.remove(this);
  }
}
