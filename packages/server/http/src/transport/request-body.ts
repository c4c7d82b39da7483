// Collects the body of a request. Contract: its memory is charged while it arrives, with or without
// Content-Length, and a body that is too large or too slow ends the request before any handler has seen it.

import { MemoryMeter, reservedForRequests, SMALL_MESSAGE, type MemoryAccount } from '@tidemark/async';
import { MessageProgress, PROGRESS_BYTES, type TidemarkError } from '@tidemark/core';
import { inflateMessage } from '@tidemark/grpc';
import { HttpError, invalidRequest, quoted } from '../errors.ts';
import type { Exchange } from './exchange.ts';

export interface BodyLimit {
  /** The limit applies before and after decompression. */
  readonly maxBytes: number;
  /** Says where the limit comes from, and what to do instead. */
  readonly advice: string;
}

export interface BodyListener {
  /** If the exchange is closed, the body may be incomplete: an HTTP/2 stream also ends when it is reset. */
  onBody(body: Buffer): void;
  fail(error: TidemarkError): void;
}

/** Each piece costs CPU time, so a body may have this many, and one more for each `MIN_PIECE_BYTES`. */
const FREE_PIECES = 1_024;
const MIN_PIECE_BYTES = 64;
/** The state and the buffers of zlib. */
const INFLATER_BYTES = 64 * 1024;
const NO_BYTES = Buffer.alloc(0);

const tooLarge = (bytes: number, { maxBytes, advice }: BodyLimit): HttpError =>
  new HttpError(
    413,
    'MESSAGE_TOO_LARGE',
    `the body has at least ${bytes} bytes, above the limit of ${maxBytes}; ${advice}`,
  );

export class RequestBody {
  readonly #account: MemoryAccount;
  readonly #meter: MemoryMeter;
  readonly #limit: BodyLimit;
  readonly #encoding: string;
  /** The size that the client has announced, or else the limit. */
  readonly #expectedBytes: number;
  readonly #progress = new MessageProgress();
  #listener: BodyListener | undefined;
  #timer: NodeJS.Timeout | undefined;
  #stopInflating: (() => void) | undefined;
  #bytes = NO_BYTES;
  #length = 0;
  #pieceCount = 0;

  /** Throws if the headers announce a body that cannot be accepted. */
  constructor({ headers, memory }: Exchange, limit: BodyLimit) {
    this.#account = memory;
    this.#meter = new MemoryMeter(memory, SMALL_MESSAGE);
    this.#limit = limit;
    this.#encoding = headers['content-encoding']?.toLowerCase() ?? 'identity';
    this.#expectedBytes = Number(headers['content-length'] ?? limit.maxBytes);
    if (this.#expectedBytes > limit.maxBytes) throw tooLarge(this.#expectedBytes, limit);
    if (!['identity', 'gzip', 'deflate'].includes(this.#encoding)) {
      const text = `Content-Encoding is ${quoted(this.#encoding)}; use gzip or deflate, or leave it out`;
      throw new HttpError(415, 'UNSUPPORTED_COMPRESSION_TYPE', text, { 'accept-encoding': 'gzip, deflate' });
    }
  }

  /** Calls the listener once, unless `stop` is called before. Each `timeoutMs` must bring progress. */
  read(exchange: Exchange, timeoutMs: number, listener: BodyListener): void {
    this.#listener = listener;
    this.#timer = setTimeout(() => {
      const text = `the request is incomplete, and fewer than ${PROGRESS_BYTES} bytes of it arrived within ${timeoutMs} ms; check the network`;
      this.#fail(new HttpError(408, 'REQUEST_TIMED_OUT', text));
    }, timeoutMs).unref();
    exchange
      .openBody()
      .on('data', (piece: Buffer) => this.#add(piece))
      .on('end', () => {
        const body = this.#bytes.subarray(0, this.#length);
        const complete = this.#listener;
        this.stop();
        complete?.onBody(body);
      });
  }

  /** Returns the body without its Content-Encoding. Rejects if it is malformed or too large. */
  decode(body: Buffer): Buffer | Promise<Buffer> {
    if (this.#encoding === 'identity') return body;
    return new Promise((resolve, reject) => {
      let bytes = 0;
      const grow = (addedBytes: number): void => {
        bytes += addedBytes;
        // The parts are joined at the end, which copies them.
        const error =
          bytes > this.#limit.maxBytes
            ? tooLarge(bytes, this.#limit)
            : this.#charge(body.length + INFLATER_BYTES + 2 * bytes);
        if (error === undefined) return;
        this.stop();
        reject(error);
      };
      this.#stopInflating = inflateMessage(body, this.#encoding, Infinity, {
        onGrown: grow,
        onInflated: resolve,
        onFailed: () => reject(invalidRequest(`the body is not valid ${this.#encoding}; correct it`)),
      });
      grow(0);
    });
  }

  /** Discards what has arrived and what will. It is idempotent. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#stopInflating?.();
    this.#listener = undefined;
    this.#bytes = NO_BYTES;
  }

  #add(piece: Buffer): void {
    if (this.#listener === undefined) return;
    const length = this.#length + piece.length;
    const error = length > this.#limit.maxBytes ? tooLarge(length, this.#limit) : this.#makeRoom(length);
    if (error !== undefined) {
      this.#fail(error);
      return;
    }
    // A piece can be a view of a much larger read buffer.
    this.#length += piece.copy(this.#bytes, this.#length);
    if (this.#progress.add(piece.length)) this.#timer!.refresh();
  }

  #makeRoom(length: number): TidemarkError | undefined {
    if (++this.#pieceCount > FREE_PIECES + length / MIN_PIECE_BYTES) {
      const text = `${length} bytes of the body came in ${this.#pieceCount} pieces; send at least ${MIN_PIECE_BYTES} bytes at a time`;
      return invalidRequest(text);
    }
    if (length <= this.#bytes.length) return undefined;
    const capacity = Math.max(length, Math.min(2 * this.#bytes.length, this.#expectedBytes));
    const shortage = this.#charge(capacity);
    if (shortage !== undefined) return shortage;
    const grown = Buffer.allocUnsafe(capacity);
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
    return undefined;
  }

  #charge(bytes: number): TidemarkError | undefined {
    if (this.#meter.set(0, bytes, reservedForRequests(bytes))) return undefined;
    return this.#account.shortageError(0, bytes);
  }

  #fail(error: TidemarkError): void {
    const listener = this.#listener;
    this.stop();
    this.#meter.set(0, 0);
    listener?.fail(error);
  }
}
