// Accepts the TCP connections of a client or PEER listener within its limits and, if it uses TLS, performs
// the handshake. The port is bound and known before the node is ready to serve. Connections that arrive
// earlier wait briefly and are then closed, so that clients try another node instead of waiting for minutes.

import type { X509Certificate } from 'node:crypto';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { AcceptQueue, BACKLOG } from './accept-queue.ts';
import { countAcceptedConnection } from './pending-connections.ts';
import { TlsAcceptor, type ClientAuth, type TlsAcceptorOptions } from './security/tls-acceptor.ts';
import type { TlsMaterial } from './security/tls-material.ts';

export interface ConnectionLimits {
  /** Maximum number of connections (`max.connections`). Further ones are closed immediately. */
  readonly maxConnections: number;
  /** Maximum number of connections from one address (`max.connections.per.ip`). */
  readonly maxConnectionsPerIp: number;
  /** Connections with a higher file descriptor are closed immediately, so that some remain for files. */
  readonly maxDescriptor: number;
}

/** The limits that can change at run time. */
export type DynamicConnectionLimits = Pick<ConnectionLimits, 'maxConnections' | 'maxConnectionsPerIp'>;

/** The TLS options of a listener. */
export interface ListenerTls extends Pick<TlsAcceptorOptions, 'schedule' | 'openAccount'> {
  readonly material: TlsMaterial;
  readonly clientAuth: ClientAuth;
  readonly onRefused: (remoteAddress: string, reason: string) => void;
}

/** What a connection reveals about its peer. */
export interface PeerConnection {
  readonly remoteAddress: string;
  /** The peer's verified certificate. Undefined if it was not requested or not provided. */
  readonly certificate: X509Certificate | undefined;
  /** Missing in the simulator, and for calls that other nodes forward. */
  readonly socket?: Socket;
  /** An estimate of the time for which a connection without TLS has waited in the kernel, in ms. */
  readonly acceptWaitMs?: number;
  /** The owner of the latest call, which authentication sets. New calls wait in this owner's queue. */
  owner?: string;
  /** True if the latest call was a request of the HTTP API. */
  isHttp?: boolean;
}

export interface ConnectionAcceptorOptions {
  readonly limits: ConnectionLimits;
  readonly tls: ListenerTls | undefined;
  /** The protocol names for ALPN. Clients that send none are accepted. */
  readonly alpn: readonly string[];
  /** A connection cannot be accepted, for example because the process has too few file descriptors left. */
  readonly onNotAccepted: (cause: Error) => void;
}

/** Returns IPv4 addresses in the usual notation, even on an IPv6 socket. */
export const normalizeIpAddress = (remoteAddress: string): string => remoteAddress.replace(/^::ffff:/, '');

type OnConnection = (socket: Socket, peer: PeerConnection) => void;

/**
 * Returns how long to delay a new connection from an address before it is closed, in ms. 0 accepts the
 * connection.
 */
export type ConnectionThrottle = (remoteAddress: string) => number;

/** Time that a connection waits for `serve`, in ms. */
const EARLY_MS = 300;
/** Timeout for the TLS handshake, in ms. */
const HANDSHAKE_TIMEOUT_MS = 10_000;

export class ConnectionAcceptor {
  readonly #options: ConnectionAcceptorOptions;
  readonly #queue = new AcceptQueue();
  readonly #sockets = new Set<Socket>();
  readonly #perAddress = new Map<string, number>();
  readonly #tls: TlsAcceptor | undefined;
  /** Connections that were accepted before `serve` was called and are waiting for it. */
  readonly #early = new Map<Socket, PeerConnection>();
  #onConnection: OnConnection | undefined;
  #throttle: ConnectionThrottle | undefined;
  #server: Server | undefined;
  #counts: DynamicConnectionLimits;

  constructor(options: ConnectionAcceptorOptions) {
    this.#options = options;
    this.#counts = options.limits;
    if (options.tls === undefined) return;
    this.#tls = new TlsAcceptor({
      ...options.tls,
      alpn: options.alpn,
      handshakeTimeoutMs: HANDSHAKE_TIMEOUT_MS,
      onSecure: (socket, certificate) => this.#admit(socket, certificate),
    });
  }

  /** True from `listen` until `close`. */
  get isListening(): boolean {
    return this.#server !== undefined;
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  /** Uses these certificates and trusted authorities for new connections. */
  replaceTls(material: TlsMaterial): void {
    this.#tls?.replace(material);
  }

  /** Applies to new connections. */
  throttleWith(throttle: ConnectionThrottle): void {
    this.#throttle = throttle;
  }

  /** Applies to new connections. */
  limitConnections(counts: DynamicConnectionLimits): void {
    this.#counts = counts;
    if (this.#server !== undefined) this.#server.maxConnections = counts.maxConnections;
  }

  /**
   * Binds the port and returns it. Port 0 selects a free one. Rejects with Node's error (`code` is
   * EADDRINUSE, EACCES etc.).
   */
  listen(host: string, port: number): Promise<number> {
    const { onNotAccepted } = this.#options;
    const server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
    server.maxConnections = this.#counts.maxConnections;
    this.#server = server;
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      // `exclusive` prevents a second process from sharing the port. It must fail instead.
      server.listen({ host, port, exclusive: true, backlog: BACKLOG }, () => {
        server.removeListener('error', reject);
        server.on('error', onNotAccepted);
        resolve((server.address() as AddressInfo).port);
      });
    });
  }

  /** Passes on all connections from now on, including connections that have been waiting. */
  serve(onConnection: OnConnection): void {
    this.#onConnection = onConnection;
    for (const [socket, peer] of this.#early) onConnection(socket, peer);
    this.#early.clear();
  }

  /** Stops accepting connections. Resolves when all connections are closed. */
  close(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    return new Promise((resolve) => {
      if (server === undefined) resolve();
      else server.close(() => resolve());
    });
  }

  /** Closes all connections immediately. */
  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    countAcceptedConnection();
    const waitMs = this.#queue.onAccepted(performance.now());
    if (!this.#hasDescriptors(socket) || !this.#mayConnect(socket)) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    // Until the protocol takes over the socket, this is its only error listener. A 'close' event follows each
    // error.
    socket.on('error', () => socket.destroy());
    const delayMs = this.#throttle?.(normalizeIpAddress(socket.remoteAddress ?? '')) ?? 0;
    if (delayMs > 0) {
      this.#closeAfter(socket, delayMs);
      return;
    }
    if (this.#onConnection === undefined) this.#wait(socket);
    if (this.#tls === undefined) this.#admit(socket, undefined, waitMs);
    else this.#tls.accept(socket);
  }

  #admit(socket: Socket, certificate: X509Certificate | undefined, acceptWaitMs = 0): void {
    const { remoteAddress } = socket;
    if (remoteAddress === undefined || socket.destroyed) {
      socket.destroy();
      return;
    }
    const peer = { remoteAddress, certificate, socket, acceptWaitMs };
    if (this.#onConnection !== undefined) {
      this.#onConnection(socket, peer);
      return;
    }
    this.#early.set(socket, peer);
    socket.once('close', () => this.#early.delete(socket));
  }

  #hasDescriptors(socket: Socket): boolean {
    const { limits, onNotAccepted } = this.#options;
    // Node has no public API for a socket's file descriptor. On Windows, the value is -1.
    const { fd } = (socket as unknown as { readonly _handle: { readonly fd: number } })._handle;
    if (fd <= limits.maxDescriptor) return true;
    onNotAccepted(
      new Error(
        `file descriptor ${fd} is above ${limits.maxDescriptor}, and the rest is reserved for files and other nodes: raise the limit of open files (ulimit -n)`,
      ),
    );
    return false;
  }

  /** Checks the limit per address and counts the connection until it closes. */
  #mayConnect(socket: Socket): boolean {
    const { remoteAddress = '' } = socket;
    const open = this.#perAddress.get(remoteAddress) ?? 0;
    if (open >= this.#counts.maxConnectionsPerIp) return false;
    this.#perAddress.set(remoteAddress, open + 1);
    socket.once('close', () => {
      const left = (this.#perAddress.get(remoteAddress) ?? 1) - 1;
      if (left <= 0) this.#perAddress.delete(remoteAddress);
      else this.#perAddress.set(remoteAddress, left);
    });
    return true;
  }

  #wait(socket: Socket): void {
    const early = setTimeout(() => {
      if (this.#onConnection === undefined) socket.destroy();
    }, EARLY_MS);
    socket.once('close', () => clearTimeout(early));
  }

  /**
   * Closes a throttled connection after a delay, because clients that are disconnected immediately often
   * reconnect immediately.
   */
  #closeAfter(socket: Socket, delayMs: number): void {
    const end = setTimeout(() => socket.destroy(), delayMs);
    socket.once('close', () => clearTimeout(end));
  }
}
