// Tells HTTP/1 from HTTP/2 by the first bytes of a connection, unless TLS has negotiated one of them.

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { NodeMemory } from '@tidemark/async';
import { normalizeIpAddress, TlsMemory, type PeerConnection } from '@tidemark/net';
import { chargeConnection } from './connection-memory.ts';

const DECISIVE_BYTES = 4;
/** The start of a request line. The preface of HTTP/2 has the method `PRI`. */
const HTTP1 = /^(?!PRI )[A-Z]{3}[A-Z ]/;

export class ProtocolDetector {
  readonly #memory: NodeMemory;
  readonly #timeoutMs: number;
  readonly #waiting = new Set<Socket>();

  /** A connection that has not sent its first bytes after `timeoutMs` is closed. */
  constructor(memory: NodeMemory, timeoutMs: number) {
    this.#memory = memory;
    this.#timeoutMs = timeoutMs;
  }

  /** Calls `onDetected` unless the socket closes first. The bytes that were read are in the socket again. */
  detect(socket: Socket, { remoteAddress }: PeerConnection, onDetected: (isHttp1: boolean) => void): void {
    const { alpnProtocol } = socket as Partial<TLSSocket>;
    if (typeof alpnProtocol === 'string') {
      onDetected(alpnProtocol !== 'h2');
      return;
    }
    const abort = (): void => {
      socket.destroy();
      stop();
    };
    const stop = (): void => {
      socket.off('data', onData).off('close', stop);
      this.#waiting.delete(socket);
      clearTimeout(deadline);
      account.close();
    };
    let start: Buffer | undefined;
    const onData = (chunk: Buffer): void => {
      start = start === undefined ? chunk : Buffer.concat([start, chunk]);
      if (start.length < DECISIVE_BYTES) return;
      stop();
      socket.pause().unshift(start);
      onDetected(HTTP1.test(start.toString('latin1', 0, DECISIVE_BYTES)));
    };
    const account = this.#memory.open(normalizeIpAddress(remoteAddress), { end: abort });
    const deadline = setTimeout(abort, this.#timeoutMs).unref();
    this.#waiting.add(socket.on('data', onData).on('close', stop));
    if (chargeConnection(account)) TlsMemory.charge(socket, account);
  }

  /** Closes the connections that have sent nothing yet. */
  closeWaiting(): void {
    for (const socket of this.#waiting) socket.destroy();
  }
}
