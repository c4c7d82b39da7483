// An HTTP/1 connection and its exchanges. Contract: one request runs at a time, in the order of arrival, and
// every request is charged from the moment at which Node has parsed its headers.

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { demandOrEnd, RESERVED_PARTS, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import type { TidemarkError } from '@tidemark/core';
import { chargeConnection, STATUS_MS, streamBytes } from '@tidemark/grpc';
import { normalizeIpAddress, TlsMemory, type PeerConnection } from '@tidemark/net';
import { HttpError, invalidRequest, quoted } from '../errors.ts';
import type { Exchange, ExchangeListener } from './exchange.ts';

/** A connection is closed if its client sends more requests ahead of their responses. */
export const MAX_PIPELINED = 16;
/** The limit for the request line and the headers together. */
export const MAX_HEADER_BYTES = 16 * 1024;
export const MAX_HEADER_COUNT = 100;
/**
 * Node keeps incomplete headers in the heap, and does not announce them. So every connection pays for them.
 */
const INCOMPLETE_HEADERS_BYTES = MAX_HEADER_BYTES + 2 * 1024;

export class Http1Connection {
  readonly socket: Socket;
  readonly peer: PeerConnection;
  /** The open exchanges, oldest first. */
  readonly #exchanges: Http1Exchange[] = [];
  readonly #account: MemoryAccount;
  readonly #lingerMs: number;
  #linger: NodeJS.Timeout | undefined;
  #hasOwner = false;
  #isDraining = false;

  /**
   * Closes the socket if the node has no memory for it. A client that is still sending a request `lingerMs`
   * after its response loses the connection.
   */
  constructor(memory: NodeMemory, socket: Socket, peer: PeerConnection, lingerMs: number) {
    this.socket = socket;
    this.peer = peer;
    this.#lingerMs = lingerMs;
    this.#account = memory.open(normalizeIpAddress(peer.remoteAddress), { end: () => this.abort() });
    socket.once('close', () => this.#close());
    const isPaid =
      chargeConnection(this.#account) &&
      demandOrEnd(this.#account, INCOMPLETE_HEADERS_BYTES, 0, RESERVED_PARTS.connection);
    if (isPaid) TlsMemory.charge(socket, this.#account)?.limitWrites(socket);
  }

  get destroyed(): boolean {
    return this.socket.destroyed;
  }

  /** True if the next response is the last one. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** True if the connection waits only for its client, to send a request or to read a response. */
  get waitsForClient(): boolean {
    return this.#exchanges.length === 0 || this.socket.writableLength > 0;
  }

  /**
   * True if an error in what the client is sending may get a response. Otherwise the client would take that
   * for the outcome of an earlier request, which may have been stored.
   */
  get mayReject(): boolean {
    return this.socket.writable && this.#exchanges.every((each) => each.isArriving);
  }

  /** Returns undefined if the connection was closed instead. */
  open(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): Exchange | undefined {
    if (this.#exchanges.length >= MAX_PIPELINED) this.abort();
    if (this.destroyed) return undefined;
    if (!this.#hasOwner && this.peer.owner !== undefined) {
      this.#hasOwner = true;
      this.#account.assignTo(this.peer.owner);
    }
    const exchange = new Http1Exchange(this, this.#account, request, response, expectsContinue);
    this.#exchanges.push(exchange);
    response.on('close', () => this.#remove(exchange, request));
    const isPaid = demandOrEnd(exchange.memory, streamBytes(request.rawHeaders), 0, RESERVED_PARTS.refusal);
    return isPaid ? exchange : undefined;
  }

  /** Starts the oldest request, if it is ready. */
  advance(): void {
    if (this.socket.writable) this.#exchanges[0]?.startIfReady();
  }

  drain(): void {
    this.#isDraining = true;
    if (this.#exchanges.length === 0) this.socket.destroySoon();
  }

  abort(): void {
    this.socket.destroy();
    this.#account.close();
  }

  #remove(exchange: Http1Exchange, request: IncomingMessage): void {
    const at = this.#exchanges.indexOf(exchange);
    if (at < 0) return;
    this.#exchanges.splice(at, 1);
    exchange.close();
    // Node discards the rest of the request. Closing at once could reset the response before it is read.
    if (!request.complete) {
      clearTimeout(this.#linger);
      this.#linger = setTimeout(() => request.complete || this.abort(), this.#lingerMs).unref();
    }
    if (this.#isDraining) this.socket.destroySoon();
    else this.advance();
  }

  /** Node does not close a response that is queued behind another one. */
  #close(): void {
    for (const exchange of this.#exchanges.splice(0)) exchange.close();
    clearTimeout(this.#linger);
    this.#account.close();
  }
}

class Http1Exchange implements Exchange {
  readonly method;
  readonly target;
  readonly host;
  readonly headers;
  readonly error;
  readonly connection;
  readonly session = undefined;
  readonly memory;
  readonly #carrier: Http1Connection;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #expectsContinue: boolean;
  #listener: ExchangeListener | undefined;
  #start: (() => void) | undefined;
  #isClosed = false;

  constructor(
    carrier: Http1Connection,
    account: MemoryAccount,
    request: IncomingMessage,
    response: ServerResponse,
    expectsContinue: boolean,
  ) {
    this.method = request.method!;
    this.target = request.url!;
    this.host = request.headers.host;
    this.headers = request.headers;
    this.error = misreadRequest(request);
    this.connection = carrier.peer;
    this.#carrier = carrier;
    this.memory = account.open({ end: (error) => this.#endForMemory(error) });
    this.#request = request;
    this.#response = response;
    this.#expectsContinue = expectsContinue;
  }

  get isClosed(): boolean {
    return this.#isClosed || this.#carrier.destroyed;
  }

  /** True if the request is incomplete, so that it has not started, and has no response yet. */
  get isArriving(): boolean {
    return !this.#request.complete && !this.#response.headersSent;
  }

  listen(listener: ExchangeListener): void {
    this.#listener = listener;
  }

  openBody(): Readable {
    if (this.#expectsContinue) this.#response.writeContinue();
    return this.#request;
  }

  discardBody(): void {
    this.#request.resume();
  }

  whenNext(start: () => void): void {
    this.#start = start;
    this.#carrier.advance();
  }

  startIfReady(): void {
    const start = this.#start;
    this.#start = undefined;
    start?.();
  }

  writeHead(status: number, headers: OutgoingHttpHeaders): void {
    if (this.#carrier.isDraining) this.#response.shouldKeepAlive = false;
    this.#response.writeHead(status, headers);
  }

  write(bytes: Buffer, written: () => void): void {
    this.#response.write(bytes, (error) => error || written());
  }

  end(bytes?: Buffer): void {
    this.#response.end(bytes);
  }

  abort(): void {
    this.#carrier.abort();
  }

  close(): void {
    this.#isClosed = true;
    this.#listener?.onClose();
    this.memory.close();
    // The account can outlive the exchange in a discarded table of its parent, and would keep the call alive.
    this.#listener = this.#start = undefined;
  }

  /** A client that does not read its response cannot keep the connection. */
  #endForMemory(error: TidemarkError): void {
    if (this.#listener === undefined) this.abort();
    else this.#listener.onShortage(error);
    this.memory.close();
    setTimeout(() => this.#isClosed || this.abort(), STATUS_MS).unref();
  }
}

/** Node accepts these requests, but drops their last headers, or leaves their body encoded. */
function misreadRequest({ headers, rawHeaders }: IncomingMessage): TidemarkError | undefined {
  if (rawHeaders.length > 2 * MAX_HEADER_COUNT) {
    const text = `the request has more than ${MAX_HEADER_COUNT} headers; send fewer`;
    return new HttpError(431, 'INVALID_REQUEST', text);
  }
  const { 'transfer-encoding': coding = 'chunked' } = headers;
  if (coding.toLowerCase() === 'chunked') return undefined;
  return invalidRequest(
    `Transfer-Encoding is ${quoted(coding)}; use chunked, and Content-Encoding to compress`,
  );
}
