// Charges the native memory of a TLS connection. Node's buffers for encrypted data grow with the largest
// read and the largest write, and keep their size until the connection closes.
//
// Contract: a connection never writes more at once than it has paid for. It gets larger buffers while the
// node has room for them, and otherwise writes in slices, which costs only speed.

import type { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { demandOrEnd, RESERVED_PARTS, type MemoryAccount, type MemoryBytes } from '@tidemark/async';

const KIB = 1024;
/** The state of OpenSSL and the first buffers, in addition to a plain connection. */
export const TLS_CONNECTION: MemoryBytes = { heapBytes: 4 * KIB, bufferBytes: 48 * KIB };
/** `TLS_CONNECTION` includes reads and writes of this size. */
const INCLUDED_BYTES = 4 * KIB;
/** Node reads at most this much at once. */
const MAX_READ_BYTES = 64 * KIB;
/** Node does not report the size of reads, so all that arrives in this time counts as one read. */
const READ_CHECK_MS = 1000;
const MIN_SLICE_BYTES = 32 * KIB;
/** Node keeps the previous buffer, too, when a write needs a larger one. */
const KEPT_BUFFERS = 2;
/** A connection gets up to this part of what is free in `NodeMemory.tlsWrites`. */
const FREE_PART = 1 / 32;

type Callback = (error?: Error | null) => void;
type Chunks = Parameters<NonNullable<Writable['_writev']>>[0];

export class TlsMemory {
  readonly #socket: Socket;
  readonly #account: MemoryAccount;
  #optional: MemoryAccount | undefined;
  #paidBytes = INCLUDED_BYTES;
  #writingBytes = 0;

  /**
   * Charges `account`, which must have `end`, and ends it if the node has no memory. Returns undefined if
   * the socket does not use TLS.
   */
  static charge(socket: Socket | undefined, account: MemoryAccount): TlsMemory | undefined {
    return socket instanceof TLSSocket ? new TlsMemory(socket, account) : undefined;
  }

  private constructor(socket: Socket, account: MemoryAccount) {
    this.#socket = socket;
    this.#account = account;
    const { heapBytes, bufferBytes } = TLS_CONNECTION;
    if (demandOrEnd(account, heapBytes, bufferBytes, RESERVED_PARTS.connection)) this.#chargeReads();
  }

  /** Call this for the socket, or for each HTTP/2 stream on it. */
  limitWrites(stream: Writable): void {
    const writev = stream._writev!.bind(stream);
    const write = (buffers: Buffer[], done: Callback): void => {
      const bytes = this.#reserve(buffers.reduce((sum, { length }) => sum + length, 0));
      // The connection is being closed.
      if (bytes === undefined) return;
      const chunks = takeBytes(buffers, bytes).map((chunk) => ({ chunk, encoding: 'buffer' }));
      writev(chunks as Chunks, (error) => {
        this.#writingBytes -= bytes;
        if (error || buffers.length === 0 || stream.destroyed) done(error);
        else write(buffers, done);
      });
    };
    stream._write = (chunk: Buffer | string, encoding, done) => write([toBuffer({ chunk, encoding })], done);
    stream._writev = (chunks, done) => write(chunks.map(toBuffer), done);
  }

  /** Returns how many of the bytes may be written now. */
  #reserve(wantedBytes: number): number | undefined {
    if (this.#writingBytes + wantedBytes > this.#paidBytes)
      this.#growIfFree(this.#writingBytes + wantedBytes);
    // Each stream gets a slice, because others may wait in flow control for any length of time.
    const bytes = Math.min(wantedBytes, Math.max(MIN_SLICE_BYTES, this.#paidBytes - this.#writingBytes));
    const addedBytes = this.#writingBytes + bytes - this.#paidBytes;
    if (addedBytes > 0) {
      if (!demandOrEnd(this.#account, 0, KEPT_BUFFERS * addedBytes)) return undefined;
      this.#paidBytes += addedBytes;
    }
    this.#writingBytes += bytes;
    return bytes;
  }

  #growIfFree(wantedBytes: number): void {
    const { tlsWrites } = this.#account.node;
    const freeBytes = tlsWrites.buffers.maxBytes - tlsWrites.buffers.usedBytes;
    const addedBytes =
      Math.min(wantedBytes, Math.floor((freeBytes * FREE_PART) / KEPT_BUFFERS)) - this.#paidBytes;
    if (addedBytes <= 0) return;
    this.#optional ??= this.#account.open({ shares: [tlsWrites] });
    if (this.#optional.tryCharge(0, KEPT_BUFFERS * addedBytes)) this.#paidBytes += addedBytes;
  }

  #chargeReads(): void {
    const socket = this.#socket;
    let { bytesRead } = socket;
    let paidBytes = INCLUDED_BYTES;
    const timer = setInterval(() => {
      const addedBytes = Math.min(MAX_READ_BYTES, socket.bytesRead - bytesRead) - paidBytes;
      ({ bytesRead } = socket);
      if (addedBytes > 0 && demandOrEnd(this.#account, 0, addedBytes)) paidBytes += addedBytes;
    }, READ_CHECK_MS).unref();
    socket.once('close', () => clearInterval(timer));
  }
}

const toBuffer = ({ chunk, encoding }: Chunks[number]): Buffer =>
  typeof chunk === 'string' ? Buffer.from(chunk, encoding) : (chunk as Buffer);

/** Removes the first `bytes` from `buffers`, and returns them. */
function takeBytes(buffers: Buffer[], bytes: number): readonly Buffer[] {
  let count = 0;
  let leftBytes = bytes;
  while (count < buffers.length && buffers[count]!.length <= leftBytes) leftBytes -= buffers[count++]!.length;
  const taken = buffers.splice(0, count);
  if (leftBytes > 0) {
    taken.push(buffers[0]!.subarray(0, leftBytes));
    buffers[0] = buffers[0]!.subarray(leftBytes);
  }
  return taken;
}
