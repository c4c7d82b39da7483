// Computes Content-MD5, the only checksum that all stores verify. It takes about 2 ms per MiB, so the event
// loop only copies large objects to a thread, one slice at a time.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { Semaphore } from '@tidemark/async';
import { totalByteLength } from '@tidemark/core';
import { slicesOf } from '../slices.ts';

export interface Md5Slice {
  readonly isFirst: boolean;
  readonly length: number;
}

const MAX_INLINE_BYTES = 128 * 1024;
const SLICE_BYTES = 4 * 1024 * 1024;

export class Md5Thread {
  readonly #turn = new Semaphore(1);
  #thread: { readonly worker: Worker; readonly shared: Buffer } | undefined;

  /** Returns the MD5 digest of the concatenated parts, in base64. */
  async digest(parts: readonly Uint8Array[], signal: AbortSignal): Promise<string> {
    if (totalByteLength(parts) <= MAX_INLINE_BYTES)
      return parts.reduce((hash, part) => hash.update(part), createHash('md5')).digest('base64');
    return this.#turn.run(() => this.#digestInThread(parts, signal), { signal });
  }

  /** Terminates the worker thread. A later `digest` call starts a new thread if it needs one. */
  stop(): void {
    void this.#thread?.worker.terminate();
    this.#thread = undefined;
  }

  async #digestInThread(parts: readonly Uint8Array[], signal: AbortSignal): Promise<string> {
    const { worker, shared } = (this.#thread ??= this.#start());
    let digest = '';
    try {
      for (const slice of slicesOf(parts, SLICE_BYTES)) {
        let length = 0;
        for (const view of slice) {
          // `fill` is used for speed: `set` copies unaligned views to shared memory byte by byte.
          shared.fill(view, length, length + view.length);
          length += view.length;
        }
        worker.postMessage({ isFirst: digest === '', length } satisfies Md5Slice);
        [digest] = (await once(worker, 'message', { signal })) as [string];
      }
      return digest;
    } catch (error) {
      // Stop the thread, so that the next digest does not mistake the outstanding response for its own.
      this.stop();
      throw error;
    }
  }

  #start(): { worker: Worker; shared: Buffer } {
    const shared = Buffer.from(new SharedArrayBuffer(SLICE_BYTES));
    const main = createRequire(import.meta.url).resolve('#md5-thread');
    const worker = new Worker(main, { workerData: shared, execArgv: [] });
    worker.unref();
    worker.on('error', () => {
      if (this.#thread?.worker === worker) this.stop();
    });
    return { worker, shared };
  }
}
