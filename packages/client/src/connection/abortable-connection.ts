// A connection whose calls can be failed from outside. A host that loses power closes no connection, so its
// calls would otherwise wait for their timeouts.
//
// Contract: to a caller, `abort` looks like a broken connection. The outcome of its requests is unknown. A
// unary call that a broker refuses to start is repeated after the broker's pushback, within its timeout.
import { sleep } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';
import { retryPushbackMs, type CallDefinition, type CallOptions } from '@tidemark/grpc';
import type { CallStream, Connection } from './transport.ts';

export interface ConnectionObserver {
  readonly clock: Clock;
  /**
   * Called when an idle connection starts a call. The callback must not abort the connection synchronously.
   */
  onBusy(connection: AbortableConnection): void;
  /** The last open call of the connection has ended. */
  onIdle(connection: AbortableConnection): void;
}

type FailCall = (error: TidemarkError) => void;

export class AbortableConnection implements Connection {
  readonly address: string;
  readonly probe?: NonNullable<Connection['probe']>;
  readonly #connect: () => Connection;
  readonly #observer: ConnectionObserver;
  readonly #calls = new Set<FailCall>();
  /** Each of these ends the wait of a refused call. */
  readonly #pushbacks = new Set<AbortController>();
  #connection: Connection;
  #heardMs = 0;

  /** `connect` creates the successor of `connection` after an abort. */
  constructor(connection: Connection, connect: () => Connection, observer: ConnectionObserver) {
    this.address = connection.address;
    this.#connection = connection;
    this.#connect = connect;
    this.#observer = observer;
    if (connection.probe !== undefined) this.probe = () => this.#connection.probe!();
  }

  /**
   * The monotonic time since which the broker has been silent: its last response, or the start of a call on
   * the idle connection if that was later.
   */
  get heardMs(): number {
    return this.#heardMs;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#observer.clock.monotonicMs() + (options?.timeoutMs ?? 0);
      const sent = this.#connection.unary(method, request, options);
      const remove = (): void => this.#remove(reject);
      sent.then(() => {
        this.#heard();
        remove();
      }, remove);
      sent.then(resolve, (error: unknown) => {
        const pushbackMs = retryPushbackMs(error) ?? Infinity;
        const timeoutMs = Math.floor(deadlineMs - this.#observer.clock.monotonicMs() - pushbackMs);
        // A refusal is more useful than a hurried attempt that times out, because its outcome is known.
        if (timeoutMs < pushbackMs) sent.catch(reject);
        else
          resolve(
            this.#wait(pushbackMs, options?.signal).then(() =>
              this.unary(method, request, { ...options, timeoutMs }),
            ),
          );
      });
      this.#add(reject);
    });
  }

  async #wait(pushbackMs: number, signal: AbortSignal | undefined): Promise<void> {
    const closing = new AbortController();
    this.#pushbacks.add(closing);
    try {
      await sleep(
        this.#observer.clock,
        pushbackMs,
        signal === undefined ? closing.signal : AbortSignal.any([closing.signal, signal]),
      );
    } finally {
      this.#pushbacks.delete(closing);
    }
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    const connection = this.#connection;
    const stream = connection.stream(method);
    const listeners: { readonly event: string; readonly listener: (value: never) => void }[] = [];
    const emit = (name: string, value: unknown): void => {
      for (const { event, listener } of listeners) if (event === name) listener(value as never);
    };
    const fail: FailCall = (error) => emit('error', error);
    const forward = (event: string) => (value?: unknown) => {
      // Drop events from an aborted connection, because the abort has already ended this stream with an
      // error.
      if (connection !== this.#connection) return;
      if (event === 'data') this.#heard();
      else this.#remove(fail);
      emit(event, value);
    };
    stream.on('data', forward('data'));
    stream.on('error', forward('error'));
    stream.on('end', forward('end'));
    this.#add(fail);
    return {
      on: (event: string, listener: (value: never) => void) => listeners.push({ event, listener }),
      write: (message, taken) => stream.write(message, taken),
      end: () => stream.end(),
      connectionBytes: () => stream.connectionBytes?.() ?? 0,
      cancel: () => {
        this.#remove(fail);
        stream.cancel();
      },
    };
  }

  /**
   * Opens a stream that is not tracked as an open call, so the observer is not told about it. `abort` may end
   * the stream without emitting an event.
   */
  unobservedStream<Request, Response>(
    method: CallDefinition<Request, Response>,
  ): CallStream<Request, Response> {
    return this.#connection.stream(method);
  }

  preconnect(): void {
    this.#connection.preconnect?.();
  }

  /**
   * Fails the open calls. Later calls get a new connection, because this one may stay stuck after the host
   * returns.
   */
  abort(): void {
    if (this.#calls.size === 0) return;
    const [calls, aborted] = [[...this.#calls], this.#connection];
    this.#connection = this.#connect();
    for (const call of calls) this.#remove(call);
    aborted.close();
    const text = `the broker at ${this.address} has not responded, and the controller has fenced it`;
    const error = new TidemarkError('NETWORK_EXCEPTION', text);
    for (const fail of calls) fail(error);
  }

  close(): void {
    for (const call of this.#calls) this.#remove(call);
    for (const each of this.#pushbacks)
      each.abort(new TidemarkError('NETWORK_EXCEPTION', 'the client is closed'));
    this.#connection.close();
  }

  #heard(): void {
    this.#heardMs = this.#observer.clock.monotonicMs();
  }

  #add(call: FailCall): void {
    if (this.#calls.add(call).size > 1) return;
    this.#heard();
    this.#observer.onBusy(this);
  }

  #remove(call: FailCall): void {
    if (this.#calls.delete(call) && this.#calls.size === 0) this.#observer.onIdle(this);
  }
}
