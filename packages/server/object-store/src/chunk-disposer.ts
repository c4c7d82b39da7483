// Frees the buffers that node:http allocates for each chunk of a response. V8 would start a full garbage collection for about every 64 MB
// of them, which takes more time than the download itself and delays live traffic.

import type { IncomingMessage } from 'node:http';
import { MessageChannel } from 'node:worker_threads';

/** Smaller chunks can share a buffer, and are not worth the call. */
const MIN_BYTES = 8 * 1024 + 1;

export class ChunkDisposer {
  /** A closed port detaches what is transferred to it, and drops it. Node 20 lacks `ArrayBuffer.prototype.transfer`. */
  readonly #port = new MessageChannel().port1;

  constructor() {
    this.#port.close();
  }

  /** Empties each chunk after the listeners that the response has now. They must copy it. */
  follow(response: IncomingMessage): void {
    const { socket } = response;
    // The parser copies the body out of the chunks of the socket.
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
