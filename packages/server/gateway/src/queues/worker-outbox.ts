// Sends the responses of a worker's stream, one at a time and in order.

import type { MessageStream } from '@tidemark/api';
import { deferred, type Deferred } from '@tidemark/async';
import type { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type ConfirmedResult,
  type ProcessJobsRequestOutput,
  type ProcessJobsResponse,
} from '@tidemark/messages';
import { maxEncodedBytes } from '../max-message-bytes.ts';

export type JobStream = MessageStream<ProcessJobsRequestOutput, ProcessJobsResponse>;

/**
 * Maximum number of warnings queued for a worker that is not reading its stream. Further warnings are
 * dropped. Job and `lost` messages need no limit of their own, because the worker's slots bound their number.
 */
const MAX_WAITING_ERRORS = 16;

export class WorkerOutbox {
  /** The size of the largest message that the worker accepts. */
  readonly maxMessageBytes: number;
  readonly #stream: JobStream;
  #last: Promise<void> = Promise.resolve();
  #waitingErrors = 0;
  /** The last response with confirmations, while it waits to be sent. */
  #confirmed: { readonly results: ConfirmedResult[]; bytes: number } | undefined;
  #isClosed = false;
  /** Set while the responses wait for `delayUntil`, and for good if the outbox is closed meanwhile. */
  #delay: Deferred | undefined;

  constructor(stream: JobStream, maxMessageBytes: number) {
    this.maxMessageBytes = maxMessageBytes;
    this.#stream = stream;
  }

  /**
   * Queues a response. `next` builds the response once all earlier responses are sent, and may return
   * undefined to send nothing. The promise resolves when the transport has accepted the response.
   */
  send(next: () => ProcessJobsResponse | undefined): Promise<void> {
    if (this.#isClosed) return this.#last;
    this.#last = this.#last.then(() => {
      const response = this.#stream.isClosed || this.#delay !== undefined ? undefined : next();
      return response && this.#stream.sent(response);
    });
    return this.#last;
  }

  /** Holds back all responses until `ready` resolves. They are dropped if the outbox is closed before. */
  delayUntil(ready: Promise<void>): void {
    const delay = (this.#delay = deferred());
    this.#last = this.#last.then(() => delay.promise);
    void ready.then(() => {
      if (!this.#isClosed) this.#delay = undefined;
      delay.resolve();
    });
  }

  /**
   * Queues the confirmation of a job's result. All confirmations that accumulate before the next send are
   * batched into one response, as far as they fit.
   */
  confirm(result: ConfirmedResult): void {
    if (this.#isClosed) return;
    const bytes = maxEncodedBytes([result]);
    if (this.#confirmed === undefined || this.#confirmed.bytes + bytes > this.maxMessageBytes) {
      const results: ConfirmedResult[] = [];
      this.#confirmed = { results, bytes: 0 };
      void this.send(() => {
        if (this.#confirmed?.results === results) this.#confirmed = undefined;
        return { confirmed: { results } };
      });
    }
    this.#confirmed.results.push(result);
    this.#confirmed.bytes += bytes;
  }

  warn(error: TidemarkError): void {
    if (this.#waitingErrors === MAX_WAITING_ERRORS) return;
    this.#waitingErrors += 1;
    void this.send(() => ({ warning: errorDetailFromThrown(error) })).then(() => (this.#waitingErrors -= 1));
  }

  /**
   * Stops accepting responses. Resolves when the transport has accepted the responses that were already
   * queued.
   */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#delay?.resolve();
    return this.#last;
  }
}
