// Sends the messages of a stream of records, and charges them until the transport has taken them.

import type { MessageStream, ReleaseMemory } from '@tidemark/api';
import type { TidemarkError } from '@tidemark/core';
import type { EncodedResponse } from '@tidemark/grpc';
import { errorDetail, type ConsumeRecordsResponse, type ReadRecordsResponse } from '@tidemark/messages';
import type { ReadingContext } from './reading-client.ts';

/** Each of the two calls sends only the kinds of its own response. */
export type RecordsResponse = Omit<ReadRecordsResponse, 'kind'> &
  Omit<ConsumeRecordsResponse, 'kind'> &
  EncodedResponse;

/** The usual size of a message with records. No records are sent while this much is waiting. */
export const MESSAGE_BYTES = 128 * 1024;
/** Requests are not read while this much is waiting, because each one can cause a response. */
const MAX_UNSENT_BYTES = 1024 * 1024;
/** The memory of a waiting message, besides its content. */
const OVERHEAD_BYTES = 256;
const WARNING_INTERVAL_MS = 10_000;

export class RecordOutbox {
  /** This function is called when the outbox is no longer full. */
  onRoom: (() => void) | undefined;
  readonly #context: ReadingContext;
  readonly #stream: MessageStream<unknown, RecordsResponse>;
  readonly #unsent = new Set<ReleaseMemory>();
  #unsentBytes = 0;
  #warnedMs = -Infinity;

  constructor(context: ReadingContext, stream: MessageStream<unknown, RecordsResponse>) {
    this.#context = context;
    this.#stream = stream;
  }

  get isFull(): boolean {
    return this.#unsentBytes >= MESSAGE_BYTES;
  }

  send(message: RecordsResponse, contentBytes = 0): void {
    const stream = this.#stream;
    if (stream.isClosed) return;
    const bytes = contentBytes + OVERHEAD_BYTES;
    const release = this.#context.streamMemory.chargeUnsent(stream, bytes);
    this.#unsent.add(release);
    this.#unsentBytes += bytes;
    if (this.#unsentBytes > MAX_UNSENT_BYTES) stream.pause();
    stream.send(message, () => {
      const wasFull = this.#unsentBytes >= MESSAGE_BYTES;
      release();
      this.#unsent.delete(release);
      this.#unsentBytes -= bytes;
      if (!wasFull || this.isFull) return;
      stream.resume();
      this.onRoom?.();
    });
  }

  /** Reports an error that the broker retries. Repeated errors are reported only now and then. */
  warn({ error, detail }: TidemarkError): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.isFull || nowMs < this.#warnedMs + WARNING_INTERVAL_MS) return;
    this.#warnedMs = nowMs;
    this.send({ warning: errorDetail(error, detail) });
  }

  /** Must be called when the stream is closed. */
  close(): void {
    for (const release of this.#unsent) release();
  }
}
