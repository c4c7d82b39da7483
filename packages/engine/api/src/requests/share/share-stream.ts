// LogService.ShareStream: ShareFetch and ShareAcknowledge over a stream. Each call is a request of its own,
// with its own authorization, quotas and metrics. Calls and results of the same turn share a message. The
// stream also tells its member about cancelled records.

import type { Timer } from '@tidemark/core';
import {
  MalformedRequest,
  type ShareAcknowledgeRequestOutput,
  type ShareCallOutput,
  type ShareCallResultData,
  type ShareStreamResponseData,
  type ShareStreamRequestOutput,
} from '@tidemark/messages';
import { HANDLER_BYTES, ITEM_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import { runRequest, type OnDenied } from '../../run-request.ts';
import { STREAMED_CALL_BYTES, StreamedCall } from '../../streamed-call.ts';
import { shareAcknowledge } from './share-acknowledge.ts';
import { shareFetch } from './share-fetch.ts';

const MAX_CALLS_PER_MESSAGE = 16;
/**
 * The broker stops reading the stream while the client has not received the results of this many calls. The
 * limit leaves room for lock renewals even when a quota delays a worker's 16 commits, its fetch and its job
 * results.
 */
const MAX_IN_FLIGHT = 24;
const MAX_UNSENT_NOTICES = 64;
/**
 * How long an acknowledgement's response may wait to share a message with the next fetched job. It is long
 * enough for the two commits that add and lock that job.
 */
const RESULT_LINGER_MS = 20;

type Stream = MessageStream<ShareStreamRequestOutput, ShareStreamResponseData>;

export const shareStream = defineStream({
  name: 'ShareStream',
  cost: HANDLER_BYTES,
  open: (context: BrokerContext, stream: Stream, onDenied?: OnDenied): StreamHandler =>
    new ShareStream(context, stream, onDenied),
});

class ShareStream implements StreamHandler {
  readonly #context: BrokerContext;
  readonly #stream: Stream;
  readonly #onDenied: OnDenied | undefined;
  readonly #calls = new Set<StreamedCall>();
  /** Completed calls whose results are held back so that several can be sent in one message. */
  #finished: { readonly call: StreamedCall; readonly result: ShareCallResultData }[] = [];
  #sendTimer: Timer | undefined;
  /**
   * The group member whose cancellation notices this stream forwards. It is the sender of the latest
   * successful call.
   */
  #listening: { readonly groupId: string; readonly memberId: string; readonly stop: () => void } | undefined;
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
    this.#listening?.stop();
    this.#sendTimer?.cancel();
    for (const call of this.#calls) call.end();
  }

  /**
   * Stops reading, and resolves when all requests have completed. The node ends the wait for records when it
   * closes.
   */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      this.#flow();
    });
  }

  /** Resolves when the calls no longer need the message. */
  #onMessage({ calls, endsWaits }: ShareStreamRequestOutput): Promise<unknown> {
    if (calls.length > MAX_CALLS_PER_MESSAGE)
      throw new MalformedRequest(
        `a message has ${calls.length} calls; the limit is ${MAX_CALLS_PER_MESSAGE}`,
      );
    if (calls.some(({ fetch, acknowledge }) => (fetch === null) === (acknowledge === null)))
      throw new MalformedRequest('a call needs either fetch or acknowledge');
    const running = calls.map((request) => {
      const call = new StreamedCall(this.#stream, request.correlationId);
      this.#calls.add(call);
      // The call refers to its partitions and their results until the client has read the response.
      const bytes =
        STREAMED_CALL_BYTES + ITEM_BYTES * (request.fetch ?? request.acknowledge!).partitions.length;
      call.memory.demandOrThrow(bytes, 0);
      return this.#run(request, call).catch((thrown: unknown) => this.#stream.fail(thrown));
    });
    if (endsWaits) for (const call of this.#calls) call.endWait();
    this.#flow();
    return Promise.all(running);
  }

  async #run({ correlationId, fetch, acknowledge }: ShareCallOutput, call: StreamedCall): Promise<void> {
    const context = this.#context;
    const result: ShareCallResultData =
      fetch === null
        ? {
            correlationId,
            acknowledge: await runRequest(context, shareAcknowledge, acknowledge!, call, this.#onDenied),
          }
        : { correlationId, fetch: await runRequest(context, shareFetch, fetch, call, this.#onDenied) };
    // If the stream ends first, `close` ends the call.
    if (this.#stream.isClosed) return;
    if ((result.fetch ?? result.acknowledge).error === undefined) this.#listen(fetch ?? acknowledge!);
    this.#finished.push({ call, result });
    if (fetch !== null || this.#finished.length === this.#calls.size) this.#send();
    else this.#sendWithFetch(acknowledge!);
  }

  /**
   * Delays an acknowledgement's response so that it can share a message with a fetch response. The write that
   * stores an acknowledgement often completes a fetch too, so the response waits until the end of this
   * event-loop turn. A worker without jobs has nothing else to acknowledge, so its response may even wait
   * briefly for the next job.
   */
  #sendWithFetch({ groupId, mayLinger }: ShareAcknowledgeRequestOutput): void {
    const { clock, sharePartitions } = this.#context;
    const lingers = mayLinger && this.#finished.length === 1 && !sharePartitions.hasLocks(groupId);
    this.#sendTimer?.cancel();
    this.#sendTimer = clock.setTimer(lingers ? RESULT_LINGER_MS : 0, () => this.#send());
  }

  #listen({ groupId, memberId }: { readonly groupId: string; readonly memberId: string }): void {
    if (this.#listening?.groupId === groupId && this.#listening.memberId === memberId) return;
    this.#listening?.stop();
    let unsentCount = 0;
    const stop = this.#context.sharePartitions.onCancelled(groupId, memberId, (notice) => {
      // Drop the notice if the client is not reading. The client learns of the cancellation with its next
      // lock renewal.
      if (this.#stream.isClosed || unsentCount >= MAX_UNSENT_NOTICES) return;
      unsentCount += 1;
      this.#stream.send({ results: [], ...notice }, () => void (unsentCount -= 1));
    });
    this.#listening = { groupId, memberId, stop };
  }

  #send(): void {
    const finished = this.#finished;
    this.#finished = [];
    this.#sendTimer?.cancel();
    this.#sendTimer = undefined;
    if (this.#stream.isClosed) return;
    this.#stream.send({ results: finished.map(({ result }) => result) }, () => {
      for (const { call } of finished) {
        this.#calls.delete(call);
        call.end();
      }
      this.#flow();
    });
  }

  #flow(): void {
    const isIdle = this.#calls.size === 0;
    if (this.#onDrained !== undefined || this.#calls.size >= MAX_IN_FLIGHT) this.#stream.pause();
    else this.#stream.resume();
    if (isIdle) this.#onDrained?.();
    if (isIdle && this.#hasEnded && !this.#stream.isClosed) this.#stream.end();
  }
}
