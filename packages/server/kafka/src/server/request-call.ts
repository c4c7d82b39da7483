// One request of a Kafka connection, as the call that `api` expects.

import type { ApiCall, Caller } from '@tidemark/api';
import type { MemoryAccount } from '@tidemark/async';

interface CallConnection {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  destroy(): void;
}

/**
 * One request that is not Produce. It ends when its response has been sent or the client has disconnected.
 */
export class RequestCall implements ApiCall {
  readonly traceParent = undefined;
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly #correlationId: number;
  readonly #connection: CallConnection;
  readonly #listeners: (() => void)[] = [];
  readonly #nextListeners: (() => void)[] = [];
  #hasNext = false;
  #hasEnded = false;

  constructor(connection: CallConnection, correlationId: number) {
    this.#connection = connection;
    this.caller = connection.caller;
    this.memory = connection.memory.open();
    this.#correlationId = correlationId;
  }

  get requestId(): string {
    return `${this.#correlationId}`;
  }

  readonly end = (): void => {
    this.#hasEnded = true;
    for (const listener of this.#listeners.splice(0)) listener();
    this.memory.close();
  };

  onNextRequest(listener: () => void): void {
    if (this.#hasNext) listener();
    else this.#nextListeners.push(listener);
  }

  nextArrived(): void {
    this.#hasNext = true;
    for (const listener of this.#nextListeners.splice(0)) listener();
  }

  get isClosed(): boolean {
    return this.#hasEnded;
  }

  onEnd(listener: () => void): void {
    if (this.#hasEnded) listener();
    else this.#listeners.push(listener);
  }

  reset(): void {
    this.#connection.destroy();
  }
}
