// Sends the responses of a worker's stream, one at a time and in order.

import type { MessageStream } from '@tidemark/api';
import type { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type ConfirmedResult,
  type ProcessJobsRequestOutput,
  type ProcessJobsResponse,
} from '@tidemark/messages';

export type JobStream = MessageStream<ProcessJobsRequestOutput, ProcessJobsResponse>;

/** Further errors are dropped while the worker does not read. Jobs and their losses are limited by its slots. */
const MAX_WAITING_ERRORS = 16;

export class WorkerOutbox {
  readonly #stream: JobStream;
  #last: Promise<void> = Promise.resolve();
  #waitingErrors = 0;
  readonly #confirmed: ConfirmedResult[] = [];
  #isClosed = false;

  constructor(stream: JobStream) {
    this.#stream = stream;
  }

  /** `next` is called at the response's turn, and can return undefined to send nothing. Resolves when the transport has taken it. */
  send(next: () => ProcessJobsResponse | undefined): Promise<void> {
    if (this.#isClosed) return this.#last;
    this.#last = this.#last.then(() => {
      const response = this.#stream.isClosed ? undefined : next();
      return response && this.#stream.sent(response);
    });
    return this.#last;
  }

  /** Confirmations that wait at the same time share a response. */
  confirm(result: ConfirmedResult): void {
    if (!this.#isClosed && this.#confirmed.push(result) === 1)
      void this.send(() => ({ confirmed: { results: this.#confirmed.splice(0) } }));
  }

  warn(error: TidemarkError): void {
    if (this.#waitingErrors === MAX_WAITING_ERRORS) return;
    this.#waitingErrors += 1;
    void this.send(() => ({ warning: errorDetailFromThrown(error) })).then(() => (this.#waitingErrors -= 1));
  }

  /** Drops all later responses. Resolves when the transport has taken the earlier ones. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#last;
  }
}
