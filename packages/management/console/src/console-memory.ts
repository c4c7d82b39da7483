// Charges the connections and requests of the console to the total of the node's clients.

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { demandOrEnd, RESERVED_PARTS, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import { TlsMemory } from '@tidemark/net';

export const MAX_HEADER_BYTES = 64 * 1024;
export const MAX_LOGIN_BYTES = 32 * 1024;
/** The heap of a socket, its parser, and a request without its headers. */
const CONNECTION_BYTES = 16 * 1024;
/** An estimate for the clients and the intermediate results of an endpoint. Its calls pay for themselves. */
const ENDPOINT_BYTES = 1024 * 1024;

export class ConsoleMemory {
  readonly #node: NodeMemory;
  readonly #accounts = new WeakMap<Socket, MemoryAccount>();

  constructor(node: NodeMemory) {
    this.#node = node;
  }

  /** The price includes the largest headers and a login. Destroys the socket if it does not fit. */
  chargeConnection(socket: Socket, host: string): void {
    const end = (): void => {
      socket.destroy();
      account.close();
    };
    const account = this.#node.open(host, { end });
    this.#accounts.set(socket.once('close', end), account);
    demandOrEnd(
      account,
      CONNECTION_BYTES + MAX_HEADER_BYTES,
      MAX_HEADER_BYTES + MAX_LOGIN_BYTES,
      RESERVED_PARTS.connection,
    );
    TlsMemory.charge(socket, account)?.limitWrites(socket);
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if an endpoint and a body of this size do not fit. */
  chargeEndpoint(response: ServerResponse, bodyBytes: number): void {
    this.#charge(response, ENDPOINT_BYTES + 2 * bodyBytes, bodyBytes);
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if the body does not fit. */
  chargeResponse(response: ServerResponse, body: Uint8Array): void {
    this.#charge(response, 0, body.length);
  }

  #charge(response: ServerResponse, heapBytes: number, bufferBytes: number): void {
    const account = this.#accounts.get(response.req.socket)?.open();
    // The browser has gone, so nothing is kept for it.
    if (account === undefined || account.isClosed) return;
    response.once('close', () => account.close());
    account.demandOrThrow(heapBytes, bufferBytes, RESERVED_PARTS.call);
  }
}
