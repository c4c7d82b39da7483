// A client's connection to one address: implements the client's transport port over the simulated network,
// and carries frames to the broker's listener and back. The production codecs serialize requests and
// responses.

import { status } from '@grpc/grpc-js';
import { ownerOf } from '@tidemark/api';
import type { CallStream, Connection } from '@tidemark/client/internal';
import { TidemarkError } from '@tidemark/core';
import { type CallDefinition, type CallOptions, errorFromStatus } from '@tidemark/grpc';
import type { NodeSimClock } from '../ports/node-sim-clock.ts';
import type { SimTime } from '../ports/sim-clock.ts';
import { messageBytes, type CallStatus, type ServerCall } from './server-call.ts';
import type { AcceptedConnection, ConnectionIdentity, SimListener } from './sim-listener.ts';

const DEFAULT_TIMEOUT_MS = 2_000;
const RETRY_CUT_MS = 10;
/** grpc-js sends its first call after the TCP handshake and the server's SETTINGS. */
const HANDSHAKE_TRIPS = 2;

export interface ClientConnectionOptions {
  readonly client: string;
  readonly address: string;
  readonly identity: ConnectionIdentity | undefined;
  /** The clock of the client's process. */
  readonly clock: NodeSimClock;
  readonly nowMs: () => number;
  readonly delayMs: () => number;
  /** The time of each round trip that a new connection needs before its first call. */
  readonly handshakeTripMs: () => number;
  readonly roundTripMs: () => number;
  /** Returns how long a response of this size occupies the link, after the earlier ones. */
  readonly transferMs: (bytes: number) => number;
  readonly isCut: () => boolean;
  readonly isReading: () => boolean;
  /** Undefined if nothing listens at the address. */
  readonly listener: () => SimListener | undefined;
}

/** One direction of a connection. Messages arrive in order, each in its own event of the receiver's clock. */
class Pipe {
  readonly #to: SimTime;
  readonly #options: ClientConnectionOptions;
  readonly #waiting: { atMs: number; readonly deliver: () => void }[] = [];
  readonly #opensAtMs: number;
  readonly #readsAll: boolean;
  #isBusy = false;
  #isBroken = false;

  /**
   * With `readsAll`, one event takes all messages that have arrived, like a read from a socket. Otherwise a
   * busy receiver would get one in each turn, and never see its backlog.
   */
  constructor(to: SimTime, options: ClientConnectionOptions, opensAtMs = 0, readsAll = false) {
    this.#readsAll = readsAll;
    this.#opensAtMs = opensAtMs;
    this.#to = to;
    this.#options = options;
  }

  /**
   * A long link takes a message before the previous one has arrived, as the window of a real connection does.
   */
  get takesAtOnce(): boolean {
    return this.#options.roundTripMs() > 0 && !this.#options.isCut();
  }

  send(deliver: () => void, bytes = 0): void {
    if (this.#isBroken) return;
    const { nowMs, delayMs, transferMs } = this.#options;
    const atMs = Math.max(Math.max(nowMs(), this.#opensAtMs) + delayMs(), this.#waiting.at(-1)?.atMs ?? 0);
    this.#waiting.push({ atMs: atMs + transferMs(bytes), deliver });
    if (!this.#isBusy) this.#next();
  }

  break(): void {
    this.#isBroken = true;
    this.#waiting.length = 0;
  }

  #next(): void {
    const [first] = this.#waiting;
    this.#isBusy = first !== undefined;
    if (first === undefined) return;
    this.#to.after(Math.max(0, first.atMs - this.#options.nowMs()), () => {
      if (this.#isBroken) return;
      if (this.#options.isCut()) {
        first.atMs = this.#options.nowMs() + RETRY_CUT_MS;
        this.#next();
        return;
      }
      let count = 1;
      if (this.#readsAll) while ((this.#waiting[count]?.atMs ?? Infinity) <= this.#options.nowMs()) count++;
      const arrived = this.#waiting.splice(0, count);
      this.#next();
      for (const { deliver } of arrived) deliver();
    });
  }
}

/** A connection to one broker process. */
interface Session {
  readonly listener: SimListener;
  readonly connection: AcceptedConnection;
  readonly identity?: ConnectionIdentity | undefined;
  readonly isReading?: () => boolean;
  readonly up: Pipe;
  readonly down: Pipe;
  /** Calls that the broker may still be serving. */
  readonly calls: Set<ClientCall>;
}

interface Responses {
  readonly onMessage: (bytes: Buffer) => void;
  readonly onStatus: (callStatus: CallStatus) => void;
}

/** The client side of a call. */
class ClientCall {
  readonly #session: Session;
  readonly #responses: Responses;
  #server: ServerCall | undefined;
  #isClosed = false;

  constructor(session: Session, path: string, timeoutMs: number, responses: Responses) {
    this.#session = session;
    this.#responses = responses;
    const { listener, connection, up, down } = session;
    session.calls.add(this);
    up.send(() => {
      this.#server = listener.accept(
        path,
        {
          connection,
          timeoutMs,
          send: (bytes, taken) => {
            if (session.isReading?.() === false) return;
            const { takesAtOnce } = down;
            if (takesAtOnce) listener.clock.after(0, taken);
            down.send(() => {
              if (!this.#isClosed) responses.onMessage(bytes);
              if (!takesAtOnce) listener.clock.after(0, taken);
            }, bytes.length);
          },
          finish: (callStatus) => down.send(() => this.finish(callStatus)),
        },
        session.identity,
      );
    });
  }

  write(bytes: Buffer): void {
    this.#session.up.send(() => this.#server?.receive(bytes));
  }

  end(): void {
    this.#session.up.send(() => this.#server?.receiveEnd());
  }

  cancel(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // Keep the call until the broker has received the cancellation. If the connection breaks first, the
    // broker must cancel the call then.
    this.#session.up.send(() => {
      this.#session.calls.delete(this);
      this.#server?.cancel();
    });
  }

  finish(callStatus: CallStatus): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#session.calls.delete(this);
    this.#responses.onStatus(callStatus);
  }

  /** The connection is lost. The broker notices this itself. */
  lose(): void {
    const server = this.#server;
    if (server !== undefined) this.#session.listener.clock.after(0, () => server.cancel());
  }
}

export class ClientConnection implements Connection {
  readonly client: string;
  readonly address: string;
  readonly #options: ClientConnectionOptions;
  #session: Session | undefined;
  #preconnectedAtMs = Infinity;
  #isClosed = false;

  constructor(options: ClientConnectionOptions) {
    this.#options = options;
    this.client = options.client;
    this.address = options.address;
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#options.clock.isDead;
  }

  get isPeerDead(): boolean {
    return this.#session?.listener.clock.isDead === true;
  }

  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    { timeoutMs = DEFAULT_TIMEOUT_MS, signal }: CallOptions = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const aborted = (): Error => (signal?.reason instanceof Error ? signal.reason : new Error('aborted'));
      if (this.#isClosed || signal?.aborted === true) {
        reject(this.#isClosed ? this.#closedError() : aborted());
        return;
      }
      let response: Response | undefined;
      const settle = (work: () => void): void => {
        timer.cancel();
        signal?.removeEventListener('abort', abort);
        work();
      };
      const call = this.#call(method.path, timeoutMs, {
        onMessage: (bytes) => {
          response = method.responseDeserialize(bytes);
        },
        onStatus: (callStatus) =>
          settle(() => {
            if (callStatus.code === (status.OK as number)) resolve(response as Response);
            else reject(errorFromStatus(callStatus, this.address));
          }),
      });
      const abandon = (error: () => Error): void => {
        call.cancel();
        settle(() => reject(error()));
      };
      const abort = (): void => abandon(aborted);
      const late = (): Error =>
        new TidemarkError(
          'REQUEST_TIMED_OUT',
          `${this.address}: no response to ${method.path} within ${timeoutMs} ms`,
        );
      const timer = this.#options.clock.setTimer(timeoutMs, () => abandon(late));
      signal?.addEventListener('abort', abort);
      call.write(messageBytes(method.requestSerialize(request)));
      call.end();
    });
  }

  stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
    if (this.#isClosed) throw this.#closedError();
    type Listeners = {
      data?: (response: Response) => void;
      error?: (cause: unknown) => void;
      end?: () => void;
    };
    const listeners = { data: [], error: [], end: [] } as { [E in keyof Listeners]-?: Listeners[E][] };
    const call = this.#call(method.path, Infinity, {
      onMessage: (bytes) => {
        const response = method.responseDeserialize(bytes);
        for (const each of listeners.data) each?.(response);
      },
      onStatus: (callStatus) => {
        if (callStatus.code === (status.OK as number)) for (const each of listeners.end) each?.();
        else for (const each of listeners.error) each?.(errorFromStatus(callStatus, this.address));
      },
    });
    return {
      on: (event: keyof Listeners, listener: never) => listeners[event].push(listener),
      write: (request, taken) => {
        call.write(messageBytes(method.requestSerialize(request)));
        if (taken !== undefined) queueMicrotask(taken);
      },
      end: () => call.end(),
      cancel: () => call.cancel(),
    };
  }

  /** Like `Channel`, it first spends a round trip on a trial. */
  preconnect(): void {
    this.#preconnectedAtMs = Math.min(
      this.#preconnectedAtMs,
      this.#options.nowMs() + this.#options.handshakeTripMs(),
    );
  }

  close(): void {
    if (this.#isClosed) return;
    for (const call of [...(this.#session?.calls ?? [])]) call.cancel();
    this.#isClosed = true;
  }

  /** Fails all calls on both ends. The next call opens a new connection. */
  break(why: string): void {
    const session = this.#session;
    if (session === undefined) return;
    this.#session = undefined;
    this.#preconnectedAtMs = Infinity;
    session.up.break();
    session.down.break();
    const calls = [...session.calls];
    for (const call of calls) call.lose();
    this.#options.clock.after(0, () => {
      for (const call of calls) call.finish({ code: status.UNAVAILABLE, details: why });
    });
  }

  #call(path: string, timeoutMs: number, responses: Responses): ClientCall {
    const { client, identity, clock, nowMs, handshakeTripMs } = this.#options;
    if (this.isPeerDead) this.break('the connection was closed by the broker');
    const listener = this.#options.listener();
    if (listener === undefined && this.#session === undefined) return this.#onConnectionRefused(responses);
    const opensAtMs = Math.min(nowMs(), this.#preconnectedAtMs) + HANDSHAKE_TRIPS * handshakeTripMs();
    const session = (this.#session ??= {
      listener: listener!,
      connection: {
        remoteAddress: client,
        certificate: undefined,
        ...(identity && { owner: ownerOf(identity.caller) }),
      },
      identity,
      isReading: this.#options.isReading,
      up: new Pipe(listener!.clock, this.#options, opensAtMs, listener!.costs !== undefined),
      down: new Pipe(clock, this.#options),
      calls: new Set(),
    });
    return new ClientCall(session, path, timeoutMs, responses);
  }

  #onConnectionRefused(responses: Responses): ClientCall {
    const nowhere = new Pipe(this.#options.clock, this.#options);
    nowhere.break();
    const session = {
      listener: undefined as never,
      connection: undefined as never,
      up: nowhere,
      down: nowhere,
      calls: new Set<ClientCall>(),
    };
    const call = new ClientCall(session, '', Infinity, responses);
    const callStatus = { code: status.UNAVAILABLE, details: 'connection refused' };
    this.#options.clock.after(this.#options.delayMs(), () => call.finish(callStatus));
    return call;
  }

  #closedError(): TidemarkError {
    return new TidemarkError('NETWORK_EXCEPTION', `the connection to ${this.address} is closed`);
  }
}
