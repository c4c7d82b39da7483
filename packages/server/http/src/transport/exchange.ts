// One request and its response, in either version of HTTP.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import type { MemoryAccount } from '@tidemark/async';
import type { TidemarkError } from '@tidemark/core';
import type { ArrivingCall } from '@tidemark/grpc';

export interface ExchangeListener {
  /** The node has ended the exchange for lack of memory. A response can still be written at once. */
  onShortage(error: TidemarkError): void;
  /** The response is sent, or the client has gone. It is called exactly once. */
  onClose(): void;
}

export interface Exchange extends Pick<ArrivingCall, 'connection' | 'responsePart' | 'session'> {
  readonly method: string;
  /** The path with the query. Like the values of headers, it has one character for each byte. */
  readonly target: string;
  /** The `host:port` under which the client knows the server. HTTP/1.0 may omit it. */
  readonly host: string | undefined;
  readonly headers: IncomingHttpHeaders;
  /** Is set if the headers or the body would not be those that the client has sent. */
  readonly error?: TidemarkError | undefined;
  /** The account has paid for the headers, and is closed with the exchange. */
  readonly memory: MemoryAccount;
  /** True if nothing can be sent any more. A body that ends after that may be incomplete. */
  readonly isClosed: boolean;
  /** Call this first, and only once. */
  listen(listener: ExchangeListener): void;
  /** Asks for the body if the client waits for that. A body that is not read is discarded. */
  openBody(): Readable;
  /** Discards the body now instead of after the response, so that it takes no memory meanwhile. */
  discardBody(): void;
  /** Calls `start` when the connection's earlier requests have ended. */
  whenNext(start: () => void): void;
  writeHead(status: number, headers: OutgoingHttpHeaders): void;
  /** `written` is called in the order of the writes, unless the write fails. */
  write(bytes: Buffer, written: () => void): void;
  end(bytes?: Buffer): void;
  /** Discards all that is unsent. The client notices that the response is incomplete. */
  abort(): void;
}
