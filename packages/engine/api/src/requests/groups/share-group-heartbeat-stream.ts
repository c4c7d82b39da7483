// GroupService.ShareGroupHeartbeatStream: the heartbeats of many members in few messages. Each is a request
// of its own, with its own authorization, quotas and metrics. The responses of one turn of the event loop
// share a message.

import type { Timer } from '@tidemark/core';
import {
  MalformedRequest,
  type ShareGroupHeartbeatStreamRequestOutput,
  type ShareGroupHeartbeatStreamResponse,
  type StreamedHeartbeatResult,
} from '@tidemark/messages';
import { HANDLER_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import { runRequest, type OnDenied } from '../../run-request.ts';
import { STREAMED_CALL_BYTES, StreamedCall } from '../../streamed-call.ts';
import { shareGroupHeartbeat } from './share-group-heartbeat.ts';

/**
 * Maximum number of heartbeats whose response the client has not received yet. At this limit, the broker
 * stops reading the stream.
 */
const MAX_IN_FLIGHT = 1_000;

type Stream = MessageStream<ShareGroupHeartbeatStreamRequestOutput, ShareGroupHeartbeatStreamResponse>;

export const shareGroupHeartbeatStream = defineStream({
  name: 'ShareGroupHeartbeatStream',
  cost: HANDLER_BYTES,
  open: (context: BrokerContext, stream: Stream, onDenied?: OnDenied): StreamHandler =>
    new HeartbeatStream(context, stream, onDenied),
});

class HeartbeatStream implements StreamHandler {
  readonly #context: BrokerContext;
  readonly #stream: Stream;
  readonly #onDenied: OnDenied | undefined;
  readonly #calls = new Set<StreamedCall>();
  #unsent = new Map<StreamedCall, StreamedHeartbeatResult>();
  #turnEnd: Timer | undefined;
  #hasEnded = false;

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
    this.#turnEnd?.cancel();
    for (const call of this.#calls) call.end();
  }

  /** Resolves when the calls no longer need the message. */
  #onMessage({ heartbeats }: ShareGroupHeartbeatStreamRequestOutput): Promise<unknown> {
    if (heartbeats.length > MAX_IN_FLIGHT) {
      throw new MalformedRequest(
        `a message has ${heartbeats.length} heartbeats, above the limit of ${MAX_IN_FLIGHT}`,
      );
    }
    const running = heartbeats.map(({ correlationId, request }) => {
      if (request === null) throw new MalformedRequest('a heartbeat needs a request');
      const call = new StreamedCall(this.#stream, correlationId);
      this.#calls.add(call);
      call.memory.demandOrThrow(STREAMED_CALL_BYTES, 0);
      return runRequest(this.#context, shareGroupHeartbeat, request, call, this.#onDenied).then(
        (response) => this.#respond(call, { correlationId, response }),
        (thrown: unknown) => this.#stream.fail(thrown),
      );
    });
    this.#flow();
    return Promise.all(running);
  }

  #respond(call: StreamedCall, result: StreamedHeartbeatResult): void {
    if (this.#stream.isClosed) return;
    this.#unsent.set(call, result);
    this.#turnEnd ??= this.#context.clock.setTimer(0, () => this.#send());
  }

  #send(): void {
    const sent = this.#unsent;
    this.#unsent = new Map();
    this.#turnEnd = undefined;
    if (this.#stream.isClosed) return;
    this.#stream.send({ results: [...sent.values()] }, () => {
      for (const call of sent.keys()) {
        this.#calls.delete(call);
        call.end();
      }
      this.#flow();
    });
  }

  #flow(): void {
    if (this.#calls.size >= MAX_IN_FLIGHT) this.#stream.pause();
    else this.#stream.resume();
    if (this.#hasEnded && this.#calls.size === 0 && !this.#stream.isClosed) this.#stream.end();
  }
}
