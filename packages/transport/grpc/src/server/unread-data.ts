// Measures the data that waits in a paused HTTP/2 stream. Node accepts a whole flow control window for each
// such stream, and neither reports that nor counts it as memory of the session.

import type { Readable } from 'node:stream';
import { CHUNK_HEAP_BYTES } from '@tidemark/async';
import type { ReceiveWindow, ReceiveWindows } from '@tidemark/net';

/**
 * Returns whether a chunk can be buffered without copying it. A chunk is a view that keeps the socket's whole
 * read buffer alive, and the rest of that buffer is not counted. The copy is skipped only if the chunk fills
 * at least a quarter of its buffer and the node is not behind. The memory that is not counted is therefore
 * less than a tenth of `client.buffer.max.bytes`.
 */
const mayStayView = (chunk: Buffer, windows: ReceiveWindows): boolean =>
  4 * chunk.length >= chunk.buffer.byteLength && !windows.isBehind;

export class UnreadData {
  readonly #stream: Readable;
  readonly #windows: ReceiveWindows;
  readonly #window: ReceiveWindow | undefined;
  readonly #onGrown: () => void;
  #isWatching = false;
  #chunks = 0;
  #bytes = 0;

  /** `window` is undefined if the connection is already closed. */
  constructor(
    stream: Readable,
    windows: ReceiveWindows,
    window: ReceiveWindow | undefined,
    onGrown: () => void,
  ) {
    this.#stream = stream;
    this.#windows = windows;
    this.#window = window;
    this.#onGrown = onGrown;
    if (stream.isPaused()) this.pause();
  }

  /** Pauses the stream. Most streams are never paused, so their data is only watched from now on. */
  pause(): void {
    const stream = this.#stream.pause();
    if (this.#isWatching) return;
    this.#isWatching = true;
    const push = stream.push.bind(stream);
    stream.push = (chunk: Buffer | null) => {
      if (chunk === null || !stream.isPaused()) return push(chunk);
      const wantsMore = push(mayStayView(chunk, this.#windows) ? chunk : new Uint8Array(chunk));
      this.#setChunks(this.#chunks + 1);
      this.#onGrown();
      return wantsMore;
    };
  }

  /** The heap of the waiting chunks. A chunk may carry as little as one byte. */
  get heapBytes(): number {
    return this.#chunks * CHUNK_HEAP_BYTES;
  }

  get bufferBytes(): number {
    return this.#bytes - this.heapBytes;
  }

  /** Call this for each chunk that the stream emits. */
  read(chunk: Buffer): void {
    if (this.#chunks > 0)
      this.#setChunks(this.#stream.readableLength === 0 ? 0 : Math.max(1, this.#chunks - 1));
    this.#window?.read(chunk.length, performance.now());
  }

  /** Drops the waiting data and all that follows. The stream must not be paused again. */
  discard(): void {
    this.#setChunks(0);
    this.#stream.resume();
  }

  #setChunks(chunks: number): void {
    const bytes = chunks === 0 ? 0 : this.#stream.readableLength + chunks * CHUNK_HEAP_BYTES;
    this.#window?.addUnread(bytes - this.#bytes);
    this.#chunks = chunks;
    this.#bytes = bytes;
  }
}
