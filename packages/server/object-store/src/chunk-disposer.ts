// Frees the buffers that node:http allocates for each chunk of a response. V8 would start a full garbage
// collection for about every 64 MB of them, which takes more time than the download itself and delays live
// traffic.

import type { IncomingMessage } from 'node:http';
import { MessageChannel } from 'node:worker_threads';

/**
 * Chunks below this size are left to the garbage collector. They may share a buffer with other data, and
 * freeing them is not worth the cost.
 */
const MIN_BYTES = 8 * 1024 + 1;

export class ChunkDisposer {
  /**
   * Transferring an ArrayBuffer to this closed port detaches the buffer and frees its memory. This stands in
   * for `ArrayBuffer.prototype.transfer`, which Node 20 lacks.
   */
  readonly #port = new MessageChannel().port1;

  constructor() {
    this.#port.close();
  }

  /**
   * Frees each chunk of the response after the 'data' listeners that are already registered have run. Those
   * listeners must copy any data that they keep.
   */
  follow(response: IncomingMessage): void {
    const { socket } = response;
    // The socket's own chunks can be freed too, because the HTTP parser has copied the body out of them.
    const onParsed = (chunk: Buffer): void => {
      if (response.complete) socket.off('data', onParsed);
      else this.#dispose(chunk);
    };
    if (!response.complete) socket.on('data', onParsed);
    response.on('data', (chunk: Buffer) => this.#dispose(chunk));
  }

  #dispose({ length, buffer }: Uint8Array): void {
    if (length >= MIN_BYTES && length === buffer.byteLength)
      this.#port.postMessage(undefined, [buffer as ArrayBuffer]);
  }
}
