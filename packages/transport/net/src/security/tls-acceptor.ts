// Performs the TLS handshake for a listener: receives TCP connections and passes on those whose handshake
// succeeds, with the client's certificate. Certificates can be replaced for new connections. Existing ones
// stay open.
//
// TLS sessions are not resumed, so that every connection is checked against the currently trusted
// authorities.

import { constants, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { TlsMaterial } from './tls-material.ts';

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
}

export class TlsAcceptor {
  readonly #server: Server;
  readonly #options: TlsAcceptorOptions;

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
    if (schedule === undefined) {
      this.#server.emit('connection', socket);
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
      socket.pause().unshift(chunk);
      schedule(socket, () => {
        clearTimeout(deadline);
        if (!socket.destroyed) this.#server.emit('connection', socket);
      });
    });
  }

  /** Uses the certificates for new connections. */
  replace(material: TlsMaterial): void {
    this.#server.setSecureContext(contextOf(material));
  }

  #secured(socket: TLSSocket): void {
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
