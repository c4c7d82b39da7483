// The client side of a TLS handshake: presents the client's certificate and verifies the server's. The
// certificates are read for each connection, so that replaced files apply to the next one.

import { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { subjectOf, type TlsMaterial } from './tls-material.ts';

interface TlsClientOptions {
  /** Called for each connection. */
  readonly material: () => TlsMaterial;
  /** If true, the certificate must match the server's host name. */
  readonly verifyHostname: boolean;
}

export interface TlsConnectionOptions extends TlsClientOptions {
  /** The protocol names for ALPN. */
  readonly alpn?: readonly string[];
  /** An additional check of the subject, after the server's certificate has been verified. */
  readonly isTrusted?: (subject: string) => boolean;
}

const HANDSHAKE_TIMEOUT_MS = 10_000;

/** Performs the handshake on a connected socket. Rejects with the cause if it fails on either side. */
export function secureConnection(
  { material, verifyHostname, alpn = [], isTrusted }: TlsConnectionOptions,
  socket: Socket,
  host: string,
): Promise<TLSSocket> {
  const options: ConnectionOptions = {
    socket,
    host,
    secureContext: material().context,
    rejectUnauthorized: true,
    checkServerIdentity: (hostname, certificate) => {
      const misnamed = verifyHostname ? checkServerIdentity(hostname, certificate) : undefined;
      if (misnamed !== undefined || isTrusted === undefined) return misnamed;
      const subject = subjectOf(new X509Certificate(certificate.raw));
      return isTrusted(subject)
        ? undefined
        : new Error(`the certificate of ${subject} does not belong to a node of this cluster`);
    },
    ...(alpn.length === 0 ? {} : { ALPNProtocols: [...alpn] }),
    // RFC 6066 forbids IP addresses as server names.
    ...(isIP(host) === 0 ? { servername: host } : {}),
  };
  return new Promise((resolve, reject) => {
    const secured: TLSSocket = connect(options);
    // Without a deadline, a server that accepts the connection but never responds would leave an open socket
    // for each attempt.
    const deadline = setTimeout(() => {
      secured.destroy(new Error(`no TLS handshake within ${HANDSHAKE_TIMEOUT_MS} ms`));
    }, HANDSHAKE_TIMEOUT_MS);
    deadline.unref();
    const failed = (cause: Error): void => {
      clearTimeout(deadline);
      reject(cause);
    };
    secured.once('error', failed);
    // After a successful handshake, the promise is already resolved, so this listener has no effect.
    secured.once('close', () => failed(new Error('the connection was closed during the TLS handshake')));
    secured.once('secureConnect', () => {
      clearTimeout(deadline);
      // The protocol handles later errors, but it adds its listener only after this event.
      secured.removeListener('error', failed);
      secured.on('error', () => secured.destroy());
      resolve(secured);
    });
  });
}
