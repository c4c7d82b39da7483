// Performs the TLS handshake for a listener: receives TCP connections and passes on those whose handshake
// succeeds, with the client's certificate. Certificates can be replaced for new connections. Existing ones
// stay open.
//
// TLS sessions are not resumed, so that every connection is checked against the currently trusted
// authorities.

import { constants, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { demandOrEnd, RESERVED_PARTS, type MemoryAccount } from '@tidemark/async';
import type { TlsMaterial } from './tls-material.ts';
import { TLS_CONNECTION } from './tls-memory.ts';

/** The native memory of a running handshake, in addition to that of its connection. */
const HANDSHAKE_BYTES = 96 * 1024;

/** A TLS socket has no public reference to its TCP socket, but the same addresses. */
const addressesOf = (socket: Socket): string =>
  `${socket.localAddress} ${socket.remoteAddress} ${socket.remotePort}`;

export type ClientAuth = 'none' | 'requested' | 'required';

export interface TlsAcceptorOptions {
  readonly material: TlsMaterial;
  readonly clientAuth: ClientAuth;
  /** The protocol names for ALPN. Clients that send none are accepted. */
  readonly alpn: readonly string[];
  /** Timeout for the handshake, in ms. */
  readonly handshakeTimeoutMs: number;
  /** `certificate` is the client's verified certificate. Undefined if it sent none and none is required. */
  readonly onSecure: (socket: TLSSocket, certificate: X509Certificate | undefined) => void;
  readonly onRefused: (remoteAddress: string, reason: string) => void;
  /**
   * Decides when a handshake starts, once its first bytes have arrived. A handshake takes milliseconds, so
   * many at once would stall the node. Default: at once.
   */
  readonly schedule?: ((socket: Socket, handshake: () => void) => void) | undefined;
  /** Opens the account that pays until the handshake has ended. Default: nothing is charged. */
  readonly openAccount?: ((socket: Socket, end: () => void) => MemoryAccount) | undefined;
}

export class TlsAcceptor {
  readonly #server: Server;
  readonly #options: TlsAcceptorOptions;
  /** Map from the addresses of a connection to the account of its handshake. */
  readonly #accounts = new Map<string, MemoryAccount>();

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    this.#server = createServer({
      ...contextOf(options.material),
      ...(options.alpn.length === 0 ? {} : { ALPNProtocols: [...options.alpn] }),
      requestCert: options.clientAuth !== 'none',
      // With `requested`, clients without a certificate are accepted. Invalid certificates are rejected in
      // `#secured`.
      rejectUnauthorized: options.clientAuth === 'required',
      handshakeTimeout: options.handshakeTimeoutMs,
    });
    this.#server.on('secureConnection', (socket) => this.#secured(socket));
    this.#server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      // A client that disconnects before sending data, such as a health probe, does not count as rejected.
      if (error.code !== 'ECONNRESET') options.onRefused(socket.remoteAddress ?? '', error.message);
      socket.destroy();
    });
  }

  accept(socket: Socket): void {
    const { schedule, handshakeTimeoutMs, onRefused } = this.#options;
    const account = this.#charge(socket);
    const begin = (): void => {
      if (account !== undefined) demandOrEnd(account, 0, HANDSHAKE_BYTES, RESERVED_PARTS.call);
      if (!socket.destroyed) this.#server.emit('connection', socket);
    };
    if (schedule === undefined) {
      begin();
      return;
    }
    const deadline = setTimeout(() => {
      onRefused(
        socket.remoteAddress ?? '',
        `the TLS handshake has not begun within ${handshakeTimeoutMs} ms`,
      );
      socket.destroy();
    }, handshakeTimeoutMs);
    socket.once('close', () => clearTimeout(deadline));
    socket.once('data', (chunk: Buffer) => {
      // The chunk is put back only later, because a socket with unread data does not notice that its client
      // has given up.
      socket.pause();
      schedule(socket, () => {
        clearTimeout(deadline);
        if (!socket.readable) return;
        socket.unshift(chunk);
        begin();
      });
    });
  }

  /** Uses the certificates for new connections. */
  replace(material: TlsMaterial): void {
    this.#server.setSecureContext(contextOf(material));
  }

  #charge(socket: Socket): MemoryAccount | undefined {
    const key = addressesOf(socket);
    const end = (): void => {
      socket.destroy();
      account!.close();
      if (this.#accounts.get(key) === account) this.#accounts.delete(key);
    };
    const account = this.#options.openAccount?.(socket, end);
    if (account === undefined) return undefined;
    this.#accounts.set(key, account);
    socket.once('close', end);
    demandOrEnd(account, TLS_CONNECTION.heapBytes, TLS_CONNECTION.bufferBytes, RESERVED_PARTS.connection);
    return account;
  }

  #secured(socket: TLSSocket): void {
    // From here on, the protocol charges the connection with `TlsMemory`.
    this.#accounts.get(addressesOf(socket))?.close();
    const { clientAuth, onSecure, onRefused } = this.#options;
    const certificate = clientAuth === 'none' ? undefined : socket.getPeerX509Certificate();
    // Checks the result of OpenSSL again, so that the security does not depend on a single option.
    const isRefused = certificate === undefined ? clientAuth === 'required' : !socket.authorized;
    if (isRefused) {
      const reason = certificate === undefined ? 'no certificate' : String(socket.authorizationError);
      onRefused(socket.remoteAddress ?? '', reason);
      socket.destroy();
      return;
    }
    onSecure(socket, certificate);
  }
}

function contextOf({ pem }: TlsMaterial) {
  const { cert, key, ca, passphrase, minVersion, maxVersion } = pem;
  return {
    minVersion,
    maxVersion,
    // Disables session tickets. There is no session store either.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(ca === undefined ? {} : { ca }),
    ...(passphrase === undefined ? {} : { passphrase }),
  };
}
