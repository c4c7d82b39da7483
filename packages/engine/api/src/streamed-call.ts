// A request that has arrived on a stream, and is handled like a call of its own.

import type { MemoryAccount } from '@tidemark/async';
import type { Caller } from './access/caller.ts';
import type { MessageStream } from './message-stream.ts';
import type { ApiCall } from './request.ts';

/** The heap of a call on a stream while it waits for the price of its handler, or for the client to read. */
export const STREAMED_CALL_BYTES = 2048;

type Stream = Pick<MessageStream<never, never>, 'caller' | 'isClosed' | 'memory' | 'reset' | 'traceParent'>;

/**
 * One request on a stream. The call ends when the transport has accepted its response, or when the stream
 * ends.
 */
export class StreamedCall implements ApiCall {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly traceParent: string | undefined;
  readonly requestId: string;
  readonly #stream: Stream;
  #listeners: (() => void)[] = [];
  #onEndWait: (() => void) | undefined;
  #mayWait = true;

  constructor(stream: Stream, correlationId: number) {
    this.#stream = stream;
    this.caller = stream.caller;
    this.memory = stream.memory.open();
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

  onEndWait(listener: () => void): void {
    if (this.#mayWait) this.#onEndWait = listener;
    else listener();
  }

  endWait(): void {
    this.#mayWait = false;
    this.#onEndWait?.();
  }

  end(): void {
    for (const listener of this.#listeners.splice(0)) listener();
    this.memory.close();
  }

  reset(): void {
    this.#stream.reset();
  }
}
