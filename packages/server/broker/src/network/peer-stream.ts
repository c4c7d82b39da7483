// A stream to another node that can be failed from outside, and whose end takes a turn. When that node stops,
// the streams of thousands of clients in this process fail at once, and each then looks for new leaders.

import type { CallStream } from '@tidemark/client/internal';
import type { TidemarkError } from '@tidemark/core';

type StreamEvent = 'data' | 'end' | 'error';

export interface PeerStreamOptions<Request, Response> {
  /** Undefined for a stream that the creator aborts at once. */
  readonly stream: CallStream<Request, Response> | undefined;
  /** Runs `work` in a turn of the client. */
  readonly defer: (work: () => void) => void;
  /** Called once, when the stream has ended or was cancelled. */
  readonly onClosed: () => void;
}

export class PeerStream<Request, Response> implements CallStream<Request, Response> {
  readonly #options: PeerStreamOptions<Request, Response>;
  readonly #listeners: { readonly event: StreamEvent; readonly listener: (value: never) => void }[] = [];
  #hasEnded = false;
  #isClosed = false;

  constructor(options: PeerStreamOptions<Request, Response>) {
    this.#options = options;
    options.stream?.on('data', (response) => this.#isClosed || this.#emit('data', response));
    options.stream?.on('error', (cause) => this.#finish('error', cause));
    options.stream?.on('end', () => this.#finish('end', undefined));
  }

  on(event: StreamEvent, listener: (value: never) => void): void {
    this.#listeners.push({ event, listener });
  }

  write(request: Request, taken?: () => void): void {
    if (!this.#hasEnded) this.#options.stream?.write(request, taken);
  }

  end(): void {
    if (!this.#hasEnded) this.#options.stream?.end();
  }

  connectionBytes(): number {
    return this.#options.stream?.connectionBytes?.() ?? 0;
  }

  cancel(): void {
    if (!this.#hasEnded) this.#options.stream?.cancel();
    this.#close();
  }

  /** To the client, this looks like a broken connection. */
  abort(error: TidemarkError): void {
    this.#finish('error', error, true);
  }

  /** grpc-js also emits `end` after an error, so only the first event counts. */
  #finish(event: StreamEvent, cause: unknown, isAborted = false): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#options.defer(() => {
      if (isAborted) this.#options.stream?.cancel();
      this.#close();
      this.#emit(event, cause);
    });
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.onClosed();
  }

  #emit(event: StreamEvent, value: unknown): void {
    for (const each of this.#listeners) if (each.event === event) each.listener(value as never);
  }
}
