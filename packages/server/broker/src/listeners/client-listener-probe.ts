// Connects to a CLIENT or KAFKA listener as a client would, up to the first response. It sends no
// credentials.

import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls, type SecureContext } from 'node:tls';
import type { ProbeResult } from '@tidemark/api';
import { hostAndPort, listenerKind } from '@tidemark/config';
import type { Endpoint } from '@tidemark/controller';
import type { Clock } from '@tidemark/core';
import { connectErrorCause, greetListener } from '@tidemark/grpc';

export interface ProbeTls {
  readonly context: SecureContext;
  readonly verifyHostname: boolean;
}

type Verdict = Pick<ProbeResult, 'outcome' | 'cause'>;

const TIMEOUT_MS = 3_000;
const OK: Verdict = { outcome: 'ok', cause: '' };

/**
 * Checks whether a client could connect to the endpoint. Failures are reported in the result, so the promise
 * never rejects.
 */
export async function probeClientListener(
  { name, host, port }: Endpoint,
  tls: ProbeTls | undefined,
  clock: Clock,
): Promise<ProbeResult> {
  const protocol = listenerKind(name) === 'KAFKA' ? 'kafka' : 'http2';
  const socket = connect({ host, port }).unref();
  // This listener only prevents an unhandled 'error' event. The operations awaited below report the errors.
  socket.on('error', () => undefined);
  const deadline = clock.setTimer(TIMEOUT_MS, () => socket.destroy(new Error('no response')));
  let remoteAddress = '';
  try {
    await once(socket, 'connect');
    remoteAddress = hostAndPort(socket.remoteAddress ?? '', port);
    if (tls !== undefined) return { ...(await checkCertificate(socket, host, protocol, tls)), remoteAddress };
    if (await greetListener(socket, protocol, clock)) return { ...OK, remoteAddress };
    return {
      outcome: 'failed',
      cause: `the server there does not respond to ${protocol === 'kafka' ? 'Kafka' : 'gRPC'} clients`,
      remoteAddress,
    };
  } catch (thrown) {
    const error = thrown as NodeJS.ErrnoException;
    return {
      outcome: error.code === 'ECONNREFUSED' ? 'refused' : 'failed',
      cause: connectErrorCause(error),
      remoteAddress,
    };
  } finally {
    deadline.cancel();
    socket.destroy();
  }
}

async function checkCertificate(
  socket: Socket,
  host: string,
  protocol: 'kafka' | 'http2',
  { context, verifyHostname }: ProbeTls,
): Promise<Verdict> {
  const secured = connectTls({
    socket,
    secureContext: context,
    // The name and the authority are checked separately below, and no data is sent on this connection.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
    ...(protocol === 'http2' && { ALPNProtocols: ['h2'] }),
    ...(isIP(host) === 0 && { servername: host }),
  });
  try {
    await new Promise((resolve, reject) => {
      secured.once('secureConnect', resolve).on('error', reject);
      secured.once('close', () => reject(new Error('the connection was closed during the TLS handshake')));
    });
    const certificate = secured.getPeerCertificate();
    if (verifyHostname && checkServerIdentity(host, certificate) !== undefined)
      return {
        outcome: 'wrong-identity',
        cause: `the certificate is for ${certificate.subjectaltname ?? 'another name'}, not for ${host}`,
      };
    if (secured.authorized) return OK;
    return {
      outcome: 'untrusted',
      cause: `the certificate is not trusted (${String(secured.authorizationError)})`,
    };
  } finally {
    secured.destroy();
  }
}
