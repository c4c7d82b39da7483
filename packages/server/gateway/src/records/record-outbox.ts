// Sends the responses of a ReadRecords or ConsumeRecords stream, and limits those that the transport has not
// accepted yet.

import type { MessageStream } from '@tidemark/api';
import { releaseBytes, retainBytes, unpoolBytes, type TidemarkError } from '@tidemark/core';
import type { EncodedResponse } from '@tidemark/grpc';
import { errorDetail, type ConsumeRecordsResponse, type ReadRecordsResponse } from '@tidemark/messages';
import type { ReadingContext } from './reading-client.ts';

/**
 * The combined response fields of ReadRecords and ConsumeRecords. Each call must set only the fields of its
 * own response type.
 */
export type RecordsResponse = Omit<ReadRecordsResponse, 'kind'> &
  Omit<ConsumeRecordsResponse, 'kind'> &
  EncodedResponse;

/**
 * The target size of a message with records. While this many bytes are unsent, the outbox counts as full and
 * the feed adds no records.
 */
export const MESSAGE_BYTES = 128 * 1024;
/**
 * When more than this many response bytes are unsent, the stream stops reading requests, because each request
 * can cause another response.
 */
const MAX_UNSENT_BYTES = 1024 * 1024;
/** The memory of a waiting message, besides its content. */
const OVERHEAD_BYTES = 256;
const WARNING_INTERVAL_MS = 10_000;

export class RecordOutbox {
  /** This function is called when the outbox is no longer full. */
  onRoom: (() => void) | undefined;
  /** This function is called whenever the transport has accepted a message. */
  onTaken: (() => void) | undefined;
  readonly #context: ReadingContext;
  readonly #stream: MessageStream<unknown, RecordsResponse>;
  /** The pooled frames of unsent messages, in the order in which the transport takes them. */
  readonly #frames: Uint8Array[] = [];
  #unsentBytes = 0;
  #warnedMs = -Infinity;

  constructor(context: ReadingContext, stream: MessageStream<unknown, RecordsResponse>) {
    this.#context = context;
    this.#stream = stream;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  get isFull(): boolean {
    return this.#unsentBytes >= MESSAGE_BYTES;
  }

  /** The frame of an encoded message is retained until the transport has taken it. */
  send(message: RecordsResponse, contentBytes = 0): void {
    const stream = this.#stream;
    if (stream.isClosed) return;
    const bytes = contentBytes + OVERHEAD_BYTES;
    this.#unsentBytes += bytes;
    if (this.#unsentBytes > MAX_UNSENT_BYTES) stream.pause();
    const frame = message.encoded?.frame;
    if (frame !== undefined && retainBytes(frame)) this.#frames.push(frame);
    stream.send(message, () => {
      const wasFull = this.#unsentBytes >= MESSAGE_BYTES;
      this.#unsentBytes -= bytes;
      if (frame !== undefined && frame === this.#frames[0]) releaseBytes(this.#frames.shift()!);
      this.onTaken?.();
      if (!wasFull || this.isFull) return;
      stream.resume();
      this.onRoom?.();
    });
  }

  /**
   * Leaves the frames of unsent messages to the garbage collector. The transport may still read them, and
   * does not say when it has dropped the messages of an ended stream.
   */
  abandonFrames(): void {
    for (const frame of this.#frames.splice(0)) {
      unpoolBytes(frame);
      releaseBytes(frame);
    }
  }

  /**
   * Sends a warning about an error that the broker is retrying. At most one warning is sent per
   * `WARNING_INTERVAL_MS`, and none while the outbox is full.
   */
  warn({ error, detail }: TidemarkError): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.isFull || nowMs < this.#warnedMs + WARNING_INTERVAL_MS) return;
    this.#warnedMs = nowMs;
    this.send({ warning: errorDetail(error, detail) });
  }
}
