// Channel: one HTTP/2 connection to one server, with grpc-js options for fast detection of dead peers and
// fast reconnects. Every unary call has a deadline. Stuck connection attempts are abandoned and replaced: if
// a peer accepts TCP but never sends SETTINGS, grpc-js stays in CONNECTING forever (grpc-node#2785; keepalive
// does not help). If the peer refused a connection before that, it stays in TRANSIENT_FAILURE, fails all
// calls at once, and does not look up the name again.
import { lookup } from 'node:dns/promises';
import { connect, type Socket } from 'node:net';
import {
  Client,
  Metadata,
  connectivityState,
  credentials,
  experimental,
  type ChannelCredentials,
  type ClientDuplexStream,
  type ClientUnaryCall,
  type Interceptor,
} from '@grpc/grpc-js';
import { MAX_INT32, MAX_TIMER_MS, TidemarkError, VERSION, type Clock, type Timer } from '@tidemark/core';
import { secureConnection, type TlsConnectionOptions } from '@tidemark/net';
import { onClientSocket } from '../grpc-internals/client-sockets.ts';
import { ConnectorCredentials } from '../grpc-internals/connector-credentials.ts';
import { allowPreframedMessages } from '../grpc-internals/preframed-messages.ts';
import { WithoutIpServerName } from '../grpc-internals/server-name.ts';
import { probeAddress, type AddressFinding, hostNameOf } from './address-probe.ts';
import type { BearerTokens } from './bearer-tokens.ts';
import type { CallDefinition } from './call-definition.ts';
import { ChannelIdentity, type ScramLogin } from './channel-identity.ts';
import { nodeClock } from './node-clock.ts';
import { closeWhenSilent } from './silent-server.ts';
import { errorFromStatus } from './status-error.ts';

export interface ChannelOptions {
  /** The clock for timeouts. Default: Node's. */
  readonly clock?: Clock;
  /** Default deadline for unary calls, in ms. Default: 30,000. */
  readonly requestTimeoutMs?: number;
  /**
   * Timeout of a connection attempt, after which a new one is made, in ms. The DNS lookup does not count.
   * Default: 10,000.
   */
  readonly connectTimeoutMs?: number;
  /** Maximum delay between two connection attempts, in ms. Default: 1,000. The first delay is 50 ms. */
  readonly maxReconnectBackoffMs?: number;
  /** The connection is closed after this time without a byte from the server, in ms. Default: 15,000. */
  readonly silenceMs?: number;
  /** HTTP/2 flow control window for data from the server, in bytes. Default: 1 MiB. */
  readonly flowControlWindowBytes?: number;
  /** Default: plaintext. */
  readonly credentials?: ChannelCredentials;
  /** `client.id`, sent with every call. */
  readonly clientId?: string;
  /** The credentials for listeners that require authentication. */
  readonly login?: ScramLogin | BearerTokens;
}

export interface CallOptions {
  /** In ms. Default: the channel's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Headers of this call. Values are printable ASCII. */
  readonly headers?: CallHeaders | undefined;
}

export type CallHeaders = Readonly<Record<string, string>>;

const MIB = 1024 * 1024;
const MAX_PORT = 65_535;
const MAX_RECONNECT_BACKOFF_MS = 1000;
const SILENCE_MS = 15_000;
/** The time between two pings, as a share of `silenceMs`. */
const PING_SHARE = 2 / 3;

/**
 * The grpc-js options for all channels. Retries, proxies and service configs are disabled. Callers retry
 * themselves, because only they know the required order.
 */
function grpcOptions(options: ChannelOptions): Record<string, number | string> {
  // grpc-js passes these values to Node's timers, which would run after 1 ms if the delay exceeded this
  // limit.
  const maxReconnectBackoffMs = Math.min(
    options.maxReconnectBackoffMs ?? MAX_RECONNECT_BACKOFF_MS,
    MAX_TIMER_MS,
  );
  return {
    'grpc.primary_user_agent': `tidemark-js/${VERSION}`,
    'grpc.keepalive_time_ms': Math.round(PING_SHARE * (options.silenceMs ?? SILENCE_MS)),
    'grpc.keepalive_permit_without_calls': 1,
    // `closeWhenSilent` replaces this timeout.
    'grpc.keepalive_timeout_ms': MAX_TIMER_MS,
    'grpc.initial_reconnect_backoff_ms': Math.min(50, maxReconnectBackoffMs),
    'grpc.max_reconnect_backoff_ms': maxReconnectBackoffMs,
    // Responses have no size limit. A fetch limits its own response, but must always be able to receive its
    // first batch, however large the brokers allow a batch to be.
    'grpc.max_receive_message_length': MAX_INT32,
    'grpc.max_send_message_length': -1,
    'grpc-node.flow_control_window': options.flowControlWindowBytes ?? MIB,
    // In MiB. Includes data that waits to be sent, which the callers limit with their windows.
    'grpc-node.max_session_memory': 512,
    // A restarted host may have a new address. By default, grpc-js resolves names at most every 30 s.
    'grpc.dns_min_time_between_resolutions_ms': maxReconnectBackoffMs,
    // A channel is one connection. The global pool would hand a recreated channel the very subchannel that is
    // stuck.
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
    'grpc.enable_http_proxy': 0,
    'grpc.enable_channelz': 0,
    'grpc.service_config_disable_resolution': 1,
  };
}

export class Channel {
  /** `host:port`. */
  readonly address: string;
  readonly #options: ChannelOptions;
  readonly #clock: Clock;
  /** Pending unary calls and open streams. */
  readonly #calls = new Set<{ cancel(): void }>();
  /** Calls that were cancelled because the connection attempt that they were waiting for was abandoned. */
  readonly #abandoned = new WeakSet<object>();
  readonly #identity: ChannelIdentity;
  #client: Client;
  /** When `#client` was created, on the monotonic clock. */
  #clientSinceMs = 0;
  #watchdog: Timer | undefined;
  /** The socket of the latest connection. */
  #socket: Socket | undefined;
  /** See `preconnect`. */
  #trialSocket: Socket | undefined;
  #closed = false;
  /** Ends the running probes when the channel is closed. */
  #probes: AbortController | undefined;
  #recreated = 0;

  constructor(address: string, options: ChannelOptions = {}) {
    this.address = address;
    this.#options = options;
    this.#clock = options.clock ?? nodeClock;
    this.#identity = new ChannelIdentity({
      clientId: options.clientId,
      login: options.login,
      monotonicMs: () => this.#clock.monotonicMs(),
      unary: (method, request) => this.unary(method, request),
    });
    this.#client = this.#connect();
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Number of connection attempts that were abandoned. */
  get recreated(): number {
    return this.#recreated;
  }

  /**
   * Sends one request. Rejects with `TidemarkError`: REQUEST_TIMED_OUT after the deadline, NETWORK_EXCEPTION
   * for transport errors.
   */
  unary<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs ?? 30_000;
    const { signal } = options;
    return new Promise((resolve, reject) => {
      if (this.#closed) {
        reject(this.#closedError());
        return;
      }
      if (signal?.aborted === true) {
        reject(abortReason(signal));
        return;
      }
      const onResponse = (error: unknown, response: Response | undefined): void => {
        timer.cancel();
        this.#calls.delete(call);
        signal?.removeEventListener('abort', onAbort);
        if (error === null) resolve(response as Response);
        else if (signal?.aborted === true) reject(abortReason(signal));
        else if (timedOut) reject(this.#timeoutError(method.path, timeoutMs));
        else if (this.#abandoned.has(call)) reject(this.#connectError(error));
        else reject(errorFromStatus(error, this.address));
      };
      const onAbort = (): void => call.cancel();
      let timedOut = false;
      const timer = this.#clock.setTimer(timeoutMs, () => {
        timedOut = true;
        call.cancel();
      });
      this.#watch();
      const call: ClientUnaryCall = this.#client.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        metadataOf(options.headers),
        { deadline: Date.now() + timeoutMs },
        onResponse,
      );
      this.#calls.add(call);
      signal?.addEventListener('abort', onAbort);
    });
  }

  /**
   * Opens a bidirectional stream. It ends with an 'error' event (see `errorFromStatus`) or an 'end' event.
   * Closing the channel cancels it. The stream has no deadline, so the caller must monitor it.
   */
  stream<Request, Response>(
    method: CallDefinition<Request, Response>,
    headers?: CallHeaders,
  ): ClientDuplexStream<Request, Response> & { connectionBytes(): number } {
    if (this.#closed) throw this.#closedError();
    this.#watch();
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      metadataOf(headers),
    );
    this.#calls.add(call);
    const forget = (): void => void this.#calls.delete(call);
    call.on('error', forget);
    call.on('end', forget);
    return Object.assign(call, { connectionBytes: () => this.#socket?.bytesRead ?? 0 });
  }

  /**
   * Opens the connection ahead of the first call. grpc-js cannot cancel a TCP handshake, so a handshake with
   * a dead host would keep the process alive for minutes after `close`. This method therefore tries the host
   * with a plain socket first, and lets grpc-js connect only if that succeeds.
   */
  preconnect(): void {
    const { host = '', port = 0 } = experimental.splitHostPort(this.address) ?? {};
    const isUnused = this.#trialSocket === undefined && this.#state() === connectivityState.IDLE;
    if (!isUnused || port > MAX_PORT) return;
    const socket = connect({ host, port }, () => {
      socket.destroy();
      this.#client.getChannel().getConnectivityState(true);
    });
    // Errors are ignored here. If a later call needs this address, that call reports the error.
    this.#trialSocket = socket.on('error', () => undefined);
  }

  /**
   * Determines what is listening at the address, over a separate connection with the channel's credentials.
   * Never rejects.
   */
  probe(): Promise<AddressFinding> {
    const { signal } = (this.#probes ??= new AbortController());
    return probeAddress(this.address, { credentials: this.#options.credentials, clock: this.#clock, signal });
  }

  /** Cancels all calls. The next one opens a new connection. */
  reconnect(): void {
    if (this.#closed) return;
    this.#watchdog?.cancel();
    this.#watchdog = undefined;
    this.#drop();
    this.#client = this.#connect();
  }

  /** Cancels all calls and closes the connection. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#probes?.abort();
    this.#trialSocket?.destroy();
    this.#watchdog?.cancel();
    this.#drop();
  }

  #connect(): Client {
    const secured = new WithoutIpServerName(this.#options.credentials ?? credentials.createInsecure());
    onClientSocket(secured, (socket) => {
      this.#socket = socket;
      closeWhenSilent(socket, this.#options.silenceMs ?? SILENCE_MS);
    });
    const client = new Client(this.address, secured, {
      ...grpcOptions(this.#options),
      ...this.#interceptors(),
    });
    allowPreframedMessages(client);
    this.#clientSinceMs = this.#clock.monotonicMs();
    return client;
  }

  #interceptors(): { interceptors?: Interceptor[] } {
    const { clientId, login } = this.#options;
    return clientId === undefined && login === undefined ? {} : { interceptors: this.#identity.interceptors };
  }

  /**
   * Calls must be cancelled first, because grpc-js does not end calls that already have a transport when a
   * channel is closed.
   */
  #drop(): void {
    for (const call of [...this.#calls]) call.cancel();
    this.#calls.clear();
    this.#client.close();
  }

  /**
   * Guards against stuck connection attempts, and is called before each call. A channel in TRANSIENT_FAILURE
   * may be stuck on an address that the server no longer has, so it is recreated, at most once per backoff
   * period. In addition, a timer replaces the attempt if it has not succeeded within the connect timeout.
   */
  #watch(): void {
    const state = this.#state();
    if (state === connectivityState.READY) return;
    this.#identity.forgetToken();
    const backoffMs = this.#options.maxReconnectBackoffMs ?? MAX_RECONNECT_BACKOFF_MS;
    if (
      state === connectivityState.TRANSIENT_FAILURE &&
      this.#clock.monotonicMs() - this.#clientSinceMs >= backoffMs
    )
      this.#replaceAttempt();
    if (this.#watchdog !== undefined) return;
    const client = this.#client;
    this.#watchdog = this.#clock.setTimer(this.#connectTimeoutMs, () => {
      const host = hostNameOf(this.address);
      // DNS must not count towards the timeout, but grpc-js does not report whether the attempt is still
      // waiting for DNS. So the attempt gets extra time until a separate lookup of the same name has
      // finished.
      if (host === undefined || !this.#isConnecting()) this.#replaceAttempt();
      else
        void Promise.allSettled([lookup(host)]).then(() => client === this.#client && this.#replaceAttempt());
    });
  }

  #replaceAttempt(): void {
    this.#watchdog?.cancel();
    this.#watchdog = undefined;
    const isFailing = this.#state() === connectivityState.TRANSIENT_FAILURE;
    if (this.#closed || (!this.#isConnecting() && !isFailing)) return;
    this.#recreated += 1;
    // Calls waiting for the attempt are cancelled with it. In a failing channel no calls are waiting, but
    // some may still run on an older connection whose server accepts no new calls. These continue.
    if (isFailing) this.#client.close();
    else {
      for (const call of this.#calls) this.#abandoned.add(call);
      this.#drop();
    }
    this.#client = this.#connect();
  }

  get #connectTimeoutMs(): number {
    return this.#options.connectTimeoutMs ?? 10_000;
  }

  #isConnecting(): boolean {
    return this.#state() === connectivityState.CONNECTING;
  }

  #connectError(cause: unknown): TidemarkError {
    const text = `${this.address}: no connection within ${this.#connectTimeoutMs} ms (socket.connection.setup.timeout.ms)`;
    return new TidemarkError('NETWORK_EXCEPTION', text, { cause });
  }

  #state(): connectivityState {
    return this.#client.getChannel().getConnectivityState(false);
  }

  #closedError(): TidemarkError {
    return new TidemarkError('NETWORK_EXCEPTION', `the channel to ${this.address} is closed`);
  }

  #timeoutError(path: string, timeoutMs: number): TidemarkError {
    const steps =
      hostNameOf(this.address) === undefined ? 'the handshake' : 'the DNS lookup or the handshake';
    const why = this.#isConnecting() ? `; there is no connection yet, because ${steps} is not complete` : '';
    return new TidemarkError(
      'REQUEST_TIMED_OUT',
      `${this.address}: no response to ${path} within ${Math.ceil(timeoutMs)} ms${why}`,
    );
  }
}

function metadataOf(headers: CallHeaders = {}): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}

function abortReason(signal: AbortSignal): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new Error('aborted', { cause: reason });
}

/**
 * TLS credentials for a channel. Unlike the credentials of grpc-js, they read the certificates for each
 * connection.
 */
export function tlsCredentials(options: Omit<TlsConnectionOptions, 'alpn'>): ChannelCredentials {
  const withHttp2 = { ...options, alpn: ['h2'] };
  return new ConnectorCredentials((socket, host) => secureConnection(withHttp2, socket, host));
}
