// Determines why an address does not respond. grpc-js reports refused connections, TLS failures and servers
// with other protocols with similar messages. The probe opens its own connection and checks the first bytes.
// It is only used for error messages.
import { Socket, connect, isIP } from 'node:net';
import { TLSSocket, connect as connectTls } from 'node:tls';
import { credentials as grpcCredentials, experimental, type ChannelCredentials } from '@grpc/grpc-js';
import type { Clock, Timer } from '@tidemark/core';
import { WithoutIpServerName } from '../grpc-internals/server-name.ts';
import { nodeClock } from './node-clock.ts';

export type AddressState =
  /** An HTTP/2 server responded. */
  | 'http2'
  /**
   * The connection was accepted, but no data arrived: the server is busy or frozen, or waits for the client.
   */
  | 'silent'
  /** No connection was possible. This can be temporary, e.g. while the server starts. */
  | 'unreachable'
  /** A different protocol is used there, or TLS failed. Retrying does not help. */
  | 'mismatch';

export interface AddressFinding {
  readonly state: AddressState;
  /** The cause and, for a mismatch, the next step. Continues a sentence that starts with the address. */
  readonly cause: string;
}

export interface ProbeOptions {
  /** The credentials of the channel. Default: plaintext. */
  readonly credentials?: ChannelCredentials | undefined;
  /** The clock for timeouts. Default: Node's. */
  readonly clock?: Clock | undefined;
  /** Closes the probe's connections. The finding then means nothing. */
  readonly signal?: AbortSignal | undefined;
}

/** Timeout for the TCP connection after the DNS lookup, in ms. Allows for one lost SYN. */
const CONNECT_MS = 2_000;
/** Timeout for the TLS handshake and for the first bytes, in ms. */
const RESPONSE_MS = 1_500;

/** The HTTP/2 connection preface with an empty SETTINGS frame (RFC 9113, section 3.4). */
const GREETING = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
]);
const FRAME_HEADER_BYTES = 9;
const SETTINGS_FRAME = 4;
const TLS_ALERT = 0x15;

/** An arbitrary number, which Kafka's response repeats. */
const CORRELATION_ID = 0x74696465;
/** A Kafka request: size, ApiVersions (18) version 0, correlation id, no client id. */
const KAFKA_REQUEST = Buffer.from('0000000a0012000074696465ffff', 'hex');

/** The next step for a client that has reached another listener. */
export const WRONG_LISTENER_HINT =
  "use the CLIENT listener, 9290 by default (named GRPC in a configuration in Kafka's style)";

const CONNECT_ERRORS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ENOTFOUND: 'host name not found',
  EAI_AGAIN: 'host name not found (the DNS server does not respond)',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ETIMEDOUT: 'connection timed out',
};

type Greeted = 'http2' | 'tls' | 'kafka' | 'silent' | 'closed' | 'other' | `HTTP/${string}`;

/**
 * `address` is `host:port`. Besides DNS lookups it takes up to 7 s, but less than 2 s if a server is
 * listening there. Never rejects.
 */
export function probeAddress(address: string, options: ProbeOptions = {}): Promise<AddressFinding> {
  const { credentials = grpcCredentials.createInsecure(), clock = nodeClock, signal } = options;
  return new Probe(address, clock, signal).find(new WithoutIpServerName(credentials));
}

const SILENT: AddressFinding = { state: 'silent', cause: 'accepts connections, but does not respond' };

/**
 * The cause for a server that closes connections without responding. A node does this until it is ready to
 * serve, so the client must keep retrying.
 */
const STARTING =
  'closes connections without a response: the node may be starting or waiting for the other voters, see its log';

const mismatch = (cause: string): AddressFinding => ({ state: 'mismatch', cause });

class Probe {
  readonly #address: string;
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;

  constructor(address: string, clock: Clock, signal: AbortSignal | undefined) {
    this.#signal = signal;
    this.#address = address;
    this.#clock = clock;
  }

  async find(credentials: ChannelCredentials): Promise<AddressFinding> {
    const socket = await this.#open();
    if (!(socket instanceof Socket)) return socket;
    return credentials._isSecure()
      ? this.#describeSecured(socket, credentials)
      : this.#describePlain(await greet(this.#clock, socket));
  }

  async #describePlain(greeted: Greeted): Promise<AddressFinding> {
    if (greeted === 'http2') return { state: 'http2', cause: 'answers' };
    if (greeted === 'silent') return SILENT;
    if (greeted.startsWith('HTTP/')) {
      return mismatch(
        `speaks ${greeted}, not gRPC: this is probably the HTTP listener; ${WRONG_LISTENER_HINT}`,
      );
    }
    if (greeted === 'tls' || (await this.#speaksTls())) {
      return mismatch('expects TLS: set security.protocol to SSL or SASL_SSL');
    }
    const socket = await this.#open();
    // If the second connection fails, the first one reached a server that was just stopping. Its behavior
    // then says nothing about its protocol.
    if (!(socket instanceof Socket)) return socket;
    const asKafka = await greet(this.#clock, socket, KAFKA_REQUEST, kafkaResponse);
    if (greeted === 'closed' && asKafka === 'closed') return { state: 'unreachable', cause: STARTING };
    return mismatch(
      asKafka === 'kafka'
        ? `is a Kafka broker, or a listener of Tidemark for Kafka clients: ${WRONG_LISTENER_HINT}`
        : `speaks neither gRPC nor HTTP, so it is not a Tidemark broker: ${WRONG_LISTENER_HINT}`,
    );
  }

  async #describeSecured(socket: Socket, credentials: ChannelCredentials): Promise<AddressFinding> {
    let secured: Socket;
    try {
      const connector = credentials._createSecureConnector({ scheme: 'dns', path: this.#address }, {});
      secured = (await this.#inTime(connector.connect(socket))).socket;
    } catch (error) {
      socket.destroy();
      return error instanceof Silence ? SILENT : this.#describeTlsFailure(error as NodeJS.ErrnoException);
    }
    const speaksHttp2 = secured instanceof TLSSocket && secured.alpnProtocol === 'h2';
    const greeted = await greet(this.#clock, secured);
    if (greeted === 'http2') return { state: 'http2', cause: 'answers over TLS' };
    if (greeted === 'silent') return SILENT;
    if (greeted !== 'other' && greeted !== 'closed')
      return mismatch(`speaks ${greeted} over TLS, not gRPC: ${WRONG_LISTENER_HINT}`);
    if (!speaksHttp2) return mismatch(`speaks another protocol than gRPC over TLS: ${WRONG_LISTENER_HINT}`);
    // A close without a TLS alert is ambiguous. The server sends an alert for a missing client certificate,
    // but not for a certificate from an unknown authority.
    if (greeted === 'closed') {
      return { state: 'unreachable', cause: `${STARTING}; or it does not trust the client certificate` };
    }
    // With TLS 1.3, a server rejects the client's certificate only after the handshake.
    return mismatch(
      'closes the connection after the TLS handshake: it may require a client certificate (ssl.keystore.location)',
    );
  }

  /** Describes the problem with the certificates, or the protocol that the server uses instead of TLS. */
  async #describeTlsFailure({ code = '', message }: NodeJS.ErrnoException): Promise<AddressFinding> {
    if (NO_TLS.test(code)) {
      const socket = await this.#open();
      if (!(socket instanceof Socket)) return socket;
      const greeted = await greet(this.#clock, socket);
      if (greeted === 'http2') {
        return mismatch(
          'speaks gRPC without TLS: set security.protocol to PLAINTEXT or SASL_PLAINTEXT, or use the port of a TLS listener',
        );
      }
      const isTls = greeted === 'tls' || greeted === 'silent' || (await this.#speaksTls());
      if (!isTls) return this.#describePlain(greeted);
    }
    const remedy = TLS_REMEDIES.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];
    return mismatch(`TLS handshake failed: ${message}${remedy === undefined ? '' : `; ${remedy}`}`);
  }

  /** Returns the open connection, or the reason why there is none. */
  #open(): Promise<Socket | AddressFinding> {
    const { host = '', port = 0 } = experimental.splitHostPort(this.#address) ?? {};
    const signal = this.#signal;
    if (signal?.aborted === true) return Promise.resolve({ state: 'unreachable', cause: 'was not probed' });
    return new Promise((resolve) => {
      const socket = connect({ host, port });
      // The `signal` option of `connect` would leave a listener behind for each socket.
      const cancel = (): void => void socket.destroy(new Error('the probe was cancelled'));
      signal?.addEventListener('abort', cancel);
      socket.once('close', () => signal?.removeEventListener('abort', cancel));
      let timer: Timer | undefined;
      const failed = (cause: string): void => {
        timer?.cancel();
        socket.destroy();
        resolve({ state: 'unreachable', cause });
      };
      const startTimer = (): void => {
        timer = this.#clock.setTimer(CONNECT_MS, () => failed(`no connection within ${CONNECT_MS} ms`));
      };
      if (hostNameOf(this.#address) === undefined) startTimer();
      else socket.once('lookup', startTimer);
      // This listener is never removed, because an 'error' event without a listener would end the process.
      socket.on('error', (error) => failed(connectErrorCause(error)));
      socket.once('connect', () => {
        timer?.cancel();
        resolve(socket);
      });
    });
  }

  /** Checks whether a TLS handshake succeeds with any certificate. No data is sent over the connection. */
  async #speaksTls(): Promise<boolean> {
    const socket = await this.#open();
    if (!(socket instanceof Socket)) return false;
    return new Promise((resolve) => {
      const secured = connectTls({ socket, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
      const done = (speaks: boolean): void => {
        timer.cancel();
        secured.destroy();
        socket.destroy();
        resolve(speaks);
      };
      const timer = this.#clock.setTimer(RESPONSE_MS, () => done(false));
      secured.on('secureConnect', () => done(true));
      // An alert is also a TLS response, e.g. because of a missing client certificate.
      secured.on('error', ({ code = '' }: NodeJS.ErrnoException) => done(code.includes('ALERT')));
    });
  }

  #inTime<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(RESPONSE_MS, () => reject(new Silence()));
      promise.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}

/**
 * Sends a greeting, by default that of an HTTP/2 client, and returns the protocol of the response. Closes the
 * socket.
 */
function greet(clock: Clock, socket: Socket, greeting = GREETING, protocol = protocolOf): Promise<Greeted> {
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const done = (greeted: Greeted): void => {
      timer.cancel();
      socket.destroy();
      resolve(greeted);
    };
    const timer = clock.setTimer(RESPONSE_MS, () => done(received.length === 0 ? 'silent' : 'other'));
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      const found = protocol(received);
      if (found !== undefined) done(found);
    });
    const onClosed = (): void => done(received.length === 0 ? 'closed' : 'other');
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) =>
      code.includes('ALERT') ? done('other') : onClosed(),
    );
    socket.on('close', onClosed);
    socket.write(greeting);
  });
}

/** Whether the server on a connection without TLS responds in this protocol. Closes the socket. */
export async function greetListener(
  socket: Socket,
  protocol: 'http2' | 'kafka',
  clock: Clock,
): Promise<boolean> {
  const greeted =
    protocol === 'kafka' ? greet(clock, socket, KAFKA_REQUEST, kafkaResponse) : greet(clock, socket);
  return (await greeted) === protocol;
}

export function connectErrorCause({ code = '', message }: NodeJS.ErrnoException): string {
  return CONNECT_ERRORS[code] ?? (message || code);
}

class Silence extends Error {}

/** Error codes of handshakes that failed before the server sent any TLS data. */
const NO_TLS = /^(ECONNRESET|EPIPE|EPROTO|ERR_SSL_(WRONG_VERSION|PACKET_LENGTH|HTTP_REQUEST).*)$/;

const TLS_REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/ALTNAME/, 'use a host name that the certificate contains'],
  [
    /SELF_SIGNED|UNABLE_TO|self.signed/,
    'set ssl.truststore.location to the certificate authority that signed it',
  ],
  [/CERTIFICATE_REQUIRED|alert/, 'the server may require a client certificate (ssl.keystore.location)'],
];

/** Returns undefined if more bytes are needed. */
function protocolOf(received: Buffer): Greeted | undefined {
  if (received[0] === TLS_ALERT) return 'tls';
  if (received.length < FRAME_HEADER_BYTES) return undefined;
  const http = /^HTTP\/\d(\.\d)?/.exec(received.toString('latin1', 0, FRAME_HEADER_BYTES))?.[0];
  if (http !== undefined) return http as Greeted;
  return received[3] === SETTINGS_FRAME ? 'http2' : 'other';
}

/** The response starts with its size and the request's correlation id. */
function kafkaResponse(received: Buffer): Greeted | undefined {
  if (received.length < 8) return undefined;
  return received.readInt32BE(4) === CORRELATION_ID ? 'kafka' : 'other';
}

/** The host name in `host:port`. Undefined for an IP address, which needs no DNS lookup. */
export function hostNameOf(address: string): string | undefined {
  const host = experimental.splitHostPort(address)?.host;
  return host !== undefined && isIP(host) === 0 ? host : undefined;
}
