// Shows the requests of a `ShareStream` to the observers, as if each was a call of its own.

import type { ShareStreamRequestOutput, ShareStreamResponseOutput } from '@tidemark/messages';

/** See `RequestObserver`. */
type Arrived = (path: string, request: unknown) => readonly ((response: unknown) => void)[];

export class StreamedRequests {
  readonly #path: string;
  readonly #arrived: Arrived;
  readonly #onResponse = new Map<number, readonly ((response: unknown) => void)[]>();

  /** `path` is that of the stream. Undefined if its messages are no requests. */
  static of(path: string, arrived: Arrived): StreamedRequests | undefined {
    return path.endsWith('/ShareStream') ? new StreamedRequests(path, arrived) : undefined;
  }

  private constructor(path: string, arrived: Arrived) {
    this.#path = path;
    this.#arrived = arrived;
  }

  received(message: unknown): void {
    for (const { correlationId, fetch, acknowledge } of (message as ShareStreamRequestOutput).calls) {
      const path = this.#path.replace(/ShareStream$/, fetch === null ? 'ShareAcknowledge' : 'ShareFetch');
      this.#onResponse.set(correlationId, this.#arrived(path, fetch ?? acknowledge));
    }
  }

  sent(message: unknown): void {
    for (const { correlationId, fetch, acknowledge } of (message as ShareStreamResponseOutput).results) {
      for (const observe of this.#onResponse.get(correlationId) ?? []) observe(fetch ?? acknowledge);
      this.#onResponse.delete(correlationId);
    }
  }
}
