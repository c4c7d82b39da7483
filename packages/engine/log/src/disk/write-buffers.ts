// Limits the memory of a folder's `BufferedFile`s, and the time for which they keep bytes from other
// programs, such as `tidemark log dump`.

import type { Clock, Timer } from '@tidemark/core';
import type { BufferBudget, BufferedFile } from './buffered-file.ts';

/** The memory of all buffers in bytes. It is enough for at least 512 files. */
export const WRITE_BUFFER_BYTES = 2 * 1024 * 1024;
/** A buffer that has not filled up is written after one to two times this long. */
const SWEEP_INTERVAL_MS = 2_000;

/** `LogContext` documents the members. */
interface WriteBuffersContext {
  readonly clock: Clock;
  readonly offline: unknown;
  handleDiskError(error: unknown): 'full' | 'offline';
}

export class WriteBuffers implements BufferBudget {
  readonly #context: WriteBuffersContext;
  readonly #buffers = new Map<BufferedFile, { readonly sizeBytes: number; isOld: boolean }>();
  #usedBytes = 0;
  #timer: Timer | undefined;

  constructor(context: WriteBuffersContext) {
    this.#context = context;
  }

  acquire(file: BufferedFile, sizeBytes: number): boolean {
    if (this.#usedBytes + sizeBytes > WRITE_BUFFER_BYTES) return false;
    this.#usedBytes += sizeBytes;
    this.#buffers.set(file, { sizeBytes, isOld: false });
    this.#scheduleSweep();
    return true;
  }

  release(file: BufferedFile): void {
    this.#usedBytes -= this.#buffers.get(file)?.sizeBytes ?? 0;
    this.#buffers.delete(file);
    if (this.#buffers.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #scheduleSweep(): void {
    this.#timer ??= this.#context.clock.setTimer(SWEEP_INTERVAL_MS, () => void this.#sweep());
  }

  /** Writes one file at a time, so that appends do not queue behind hundreds of writes. */
  async #sweep(): Promise<void> {
    const timer = this.#timer;
    const old = [...this.#buffers].filter(([, { isOld }]) => isOld);
    for (const buffer of this.#buffers.values()) buffer.isOld = true;
    for (const [file] of old) {
      if (this.#context.offline !== undefined) return;
      await file.flush().catch((error: unknown) => this.#context.handleDiskError(error));
    }
    if (this.#timer !== timer || this.#context.offline !== undefined) return;
    this.#timer = undefined;
    this.#scheduleSweep();
  }
}
