// LogService.ShareStream: ShareFetch and ShareAcknowledge over a stream. Each message is a request of its own, with its own authorization, quotas
// and metrics. Only the transport costs less.

import {
  MalformedRequest,
  type ShareStreamResponseData,
  type ShareStreamRequestOutput,
} from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { runRequest, type OnDenied } from '../../run-request.ts';
import { shareAcknowledge } from './share-acknowledge.ts';
import { shareFetch } from './share-fetch.ts';

/** Maximum number of requests whose response the client has not received yet. Further ones stay with the client. */
const MAX_IN_FLIGHT = 16;

type Stream = MessageStream<ShareStreamRequestOutput, ShareStreamResponseData>;

export const shareStream = defineStream({
  name: 'ShareStream',
  open: (context: BrokerContext, stream: Stream, onDenied?: OnDenied): StreamHandler =>
    new ShareStream(context, stream, onDenied),
});

class ShareStream implements StreamHandler {
  readonly #context: BrokerContext;
  readonly #stream: Stream;
  readonly #onDenied: OnDenied | undefined;
  readonly #calls = new Set<StreamedCall>();
  #hasEnded = false;
  #onDrained: (() => void) | undefined;

  constructor(context: BrokerContext, stream: Stream, onDenied: OnDenied | undefined) {
    this.#context = context;
    this.#stream = stream;
    this.#onDenied = onDenied;
    stream.onMessage((message) => this.#onMessage(message));
    stream.onHalfClose(() => {
      this.#hasEnded = true;
      this.#flow();
    });
  }

  close(): void {
    for (const call of this.#calls) call.end();
  }

  /** Stops reading, and resolves when all requests have completed. The node ends the wait for records when it closes. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      this.#flow();
    });
  }

  #onMessage(message: ShareStreamRequestOutput): void {
    const { fetch, acknowledge } = message;
    if ((fetch === null) === (acknowledge === null)) {
      throw new MalformedRequest('a message needs either fetch or acknowledge');
    }
    const call = new StreamedCall(this.#stream, message.correlationId);
    this.#calls.add(call);
    this.#respond(message, call).then(
      (response) => {
        // If the stream ends first, `close` ends the call.
        if (!this.#stream.isClosed) this.#stream.send(response, () => this.#ended(call));
      },
      (thrown: unknown) => this.#stream.fail(thrown),
    );
    this.#flow();
  }

  async #respond(
    { correlationId, fetch, acknowledge }: ShareStreamRequestOutput,
    call: ApiCall,
  ): Promise<ShareStreamResponseData> {
    const context = this.#context;
    if (fetch !== null) {
      const response = await runRequest(context, shareFetch, fetch, call, this.#onDenied);
      return { correlationId, fetch: response };
    }
    const response = await runRequest(context, shareAcknowledge, acknowledge!, call, this.#onDenied);
    return { correlationId, acknowledge: response };
  }

  #ended(call: StreamedCall): void {
    this.#calls.delete(call);
    call.end();
    this.#flow();
  }

  #flow(): void {
    const isIdle = this.#calls.size === 0;
    if (this.#onDrained !== undefined || this.#calls.size >= MAX_IN_FLIGHT) this.#stream.pause();
    else this.#stream.resume();
    if (isIdle) this.#onDrained?.();
    if (isIdle && this.#hasEnded && !this.#stream.isClosed) this.#stream.end();
  }
}

/** One request of the stream. It ends when the transport has accepted the response, or with the stream. */
class StreamedCall implements ApiCall {
  readonly caller: Caller;
  readonly traceParent: string | undefined;
  readonly requestId: string;
  readonly #stream: Stream;
  #listeners: (() => void)[] = [];

  constructor(stream: Stream, correlationId: number) {
    this.#stream = stream;
    this.caller = stream.caller;
    this.traceParent = stream.traceParent;
    this.requestId = `${correlationId}`;
  }

  get isClosed(): boolean {
    return this.#stream.isClosed;
  }

  onEnd(listener: () => void): void {
    if (this.isClosed) listener();
    else this.#listeners.push(listener);
  }

  end(): void {
    for (const listener of this.#listeners.splice(0)) listener();
  }

  reset(): void {
    this.#stream.reset();
  }
}
