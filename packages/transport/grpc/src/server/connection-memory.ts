// Charges the fixed prices of an HTTP/2 connection and of its calls. A stream takes memory from the moment
// at which Node announces it until it is closed, even if its call has sent nothing or has already failed.

import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import {
  demandOrEnd,
  RESERVED_PARTS,
  SMALL_MESSAGE,
  type MemoryAccount,
  type NodeMemory,
} from '@tidemark/async';
import type { TidemarkError } from '@tidemark/core';
import { normalizeIpAddress, TlsMemory, type PeerConnection } from '@tidemark/net';
import { abortSession } from './abort-session.ts';
import { errorStatus, trailersOnly } from './grpc-status.ts';

/** The heap of a socket and its session. */
const CONNECTION_BYTES = 12 * 1024;
/** The native memory of a session, and that of a stream. */
export const NATIVE_BYTES = { session: 24 * 1024, stream: 3 * 1024 };
/** The heap of Node's stream, without its headers. */
const STREAM_BYTES = 2560;
/** The heap of the call that grpc-js and the `RequestReader` build on a stream. A unary call needs less. */
const CALL_BYTES = 8 * 1024;
/** The heap of a header besides its text, in Node's object and in the metadata of grpc-js. */
const HEADER_BYTES = 128;
/** A connection is closed if it has more open streams for which the node had no memory at all. */
const MAX_UNPAID_STREAMS = 8;
/** How long the client of an ended call has to receive its status, before the stream is reset. */
export const STATUS_MS = 200;

/** The events of a stream whose listeners refer to its call. None of them follows `close`. */
const CALL_EVENTS = ['data', 'end', 'wantTrailers', 'close'];

const ignore = (): void => undefined;

/** Charges the fixed price of a connection. Ends the account and returns false if that fails. */
export const chargeConnection = (
  account: MemoryAccount,
  reservedPart: number = RESERVED_PARTS.connection,
): boolean => demandOrEnd(account, CONNECTION_BYTES, NATIVE_BYTES.session, reservedPart);

/** The heap of a request's stream with its headers, whose names and values alternate in `rawHeaders`. */
export function streamBytes(rawHeaders: readonly string[]): number {
  let bytes = STREAM_BYTES;
  for (const text of rawHeaders) bytes += HEADER_BYTES / 2 + 2 * text.length;
  return bytes;
}

/** Charges the price of a call before it is built. Returns the error for its refusal if that fails. */
export function chargeCall(account: MemoryAccount): TidemarkError | undefined {
  const heapBytes = CALL_BYTES + SMALL_MESSAGE.heapBytes;
  if (account.demand(heapBytes, SMALL_MESSAGE.bufferBytes, RESERVED_PARTS.call)) return undefined;
  return account.shortageError(heapBytes, SMALL_MESSAGE.bufferBytes);
}

export class ConnectionMemory {
  readonly #account: MemoryAccount;
  readonly #session: ServerHttp2Session;
  readonly #connection: PeerConnection;
  readonly #isShared: boolean;
  readonly #tls: TlsMemory | undefined;
  #hasOwner = false;
  #unpaidCount = 0;

  /**
   * Closes the session if the node has no memory for it. A connection `isShared` if another node forwards the
   * calls of all its clients on it. Only its calls are ever ended.
   */
  constructor(node: NodeMemory, session: ServerHttp2Session, connection: PeerConnection, isShared: boolean) {
    this.#session = session;
    this.#connection = connection;
    this.#isShared = isShared;
    const address = normalizeIpAddress(connection.remoteAddress);
    this.#account = node.open(address, { end: isShared ? undefined : () => this.#abort() });
    session.once('close', () => this.#account.close());
    chargeConnection(this.#account, isShared ? 0 : RESERVED_PARTS.connection);
    this.#tls = TlsMemory.charge(connection.socket, this.#account);
  }

  /** Returns undefined if the stream is refused. */
  openStream(stream: ServerHttp2Stream, rawHeaders: readonly string[]): CallMemory | undefined {
    const { owner } = this.#connection;
    if (!this.#hasOwner && owner !== undefined && !this.#isShared) {
      this.#hasOwner = true;
      this.#account.assignTo(owner);
    }
    const call = new CallMemory(this.#account, stream);
    const bytes = streamBytes(rawHeaders);
    if (call.account.demand(bytes, NATIVE_BYTES.stream, RESERVED_PARTS.refusal)) {
      this.#tls?.limitWrites(stream);
      return call;
    }
    // Node frees a closed stream two turns of the event loop later.
    stream
      .on('error', ignore)
      .on('close', () => setImmediate(() => setImmediate(() => (this.#unpaidCount -= 1))));
    stream.close(constants.NGHTTP2_REFUSED_STREAM);
    if (++this.#unpaidCount <= MAX_UNPAID_STREAMS || this.#isShared || this.#account.isClosed)
      return undefined;
    this.#account.shortageError(bytes, NATIVE_BYTES.stream);
    this.#abort();
    return undefined;
  }

  #abort(): void {
    abortSession(this.#session);
    this.#account.close();
  }
}

/** The account of one stream. It is closed with the stream. */
export class CallMemory {
  readonly account: MemoryAccount;
  /** Sends the status of a call that the node ends. It is set when the call has been built. */
  abandon: ((error: TidemarkError) => void) | undefined;
  /** Undefined once the stream has closed. */
  #stream: ServerHttp2Stream | undefined;

  constructor(connection: MemoryAccount, stream: ServerHttp2Stream) {
    this.#stream = stream;
    this.account = connection.open({ end: (error) => this.end(error) });
    stream.on('close', () => this.#close());
  }

  /** Charges the price of a call before it is built. Returns false if the stream has been refused instead. */
  payForCall(): boolean {
    if (this.account.isClosed) return false;
    const shortage = chargeCall(this.account);
    if (shortage !== undefined) this.#refuse(shortage);
    return shortage === undefined;
  }

  /** Ends the call for lack of memory. A client that does not read cannot keep its stream open. */
  end(error: TidemarkError): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    if (this.abandon === undefined) this.#refuse(error);
    else this.abandon(error);
    this.account.close();
    setTimeout(() => stream.close(constants.NGHTTP2_CANCEL), STATUS_MS).unref();
  }

  /**
   * The stream is in a long-lived Map of Node, and the account in a Set. The tables that V8 discards when it
   * rehashes them keep their entries alive until a full garbage collection. So both let go of the call, whose
   * objects would otherwise be promoted to the old generation.
   */
  #close(): void {
    for (const event of CALL_EVENTS) this.#stream!.removeAllListeners(event);
    this.account.close();
    this.abandon = this.#stream = undefined;
  }

  #refuse(error: TidemarkError): void {
    const stream = this.#stream?.on('error', ignore);
    if (stream !== undefined && !stream.closed && !stream.destroyed && !stream.headersSent)
      stream.respond(trailersOnly(errorStatus(error)), { endStream: true });
  }
}
