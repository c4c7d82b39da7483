// Sends the responses of a worker's stream, one at a time and in order.

import type { MessageStream } from '@tidemark/api';
import type { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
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

  constructor(stream: JobStream) {
    this.#stream = stream;
  }

  /** `next` is called at the response's turn, and can return undefined to send nothing. Resolves when the transport has taken it. */
  send(next: () => ProcessJobsResponse | undefined): Promise<void> {
    this.#last = this.#last.then(() => {
      const response = this.#stream.isClosed ? undefined : next();
      return response && this.#stream.sent(response);
    });
    return this.#last;
  }

  error(error: TidemarkError): void {
    if (this.#waitingErrors === MAX_WAITING_ERRORS) return;
    this.#waitingErrors += 1;
    void this.send(() => ({ error: errorDetailFromThrown(error) })).then(() => (this.#waitingErrors -= 1));
  }

  /** Ends the stream after the waiting responses, with an error as the last one. */
  async end(error: TidemarkError | undefined): Promise<void> {
    await this.send(() => error && { error: errorDetailFromThrown(error) });
    if (!this.#stream.isClosed) this.#stream.end();
  }
}
