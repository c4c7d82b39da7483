// Open file handles of one log folder, shared by readers and writers of the same path. Contract: a handle in
// use is never closed. Of the unused ones, the most recently used stay open, up to the given limit.

import { invariant, type Disk } from '@tidemark/core';
import { type BufferBudget, BufferedFile } from './buffered-file.ts';

interface Entry {
  readonly path: string;
  readonly opening: Promise<BufferedFile>;
  holders: number;
  /** Close the file at the last release instead of keeping it open. */
  closeOnRelease: boolean;
}

export interface FileLease {
  readonly file: BufferedFile;
  /** Must be called exactly once. */
  release(): Promise<void>;
}

export class OpenFiles {
  readonly #disk: Disk;
  readonly #maxIdle: number;
  readonly #buffers: BufferBudget;
  readonly #entries = new Map<string, Entry>();
  /** The open files that no caller is using, least recently used first. */
  readonly #idle = new Set<Entry>();

  constructor(disk: Disk, maxIdle: number, buffers: BufferBudget) {
    this.#disk = disk;
    this.#maxIdle = maxIdle;
    this.#buffers = buffers;
  }

  async hold(path: string, mode: 'write' | 'create' = 'write'): Promise<FileLease> {
    let entry = this.#entries.get(path);
    if (entry === undefined) {
      const opening = this.#disk.open(path, mode).then((file) => new BufferedFile(file, this.#buffers));
      entry = { path, opening, holders: 0, closeOnRelease: false };
      this.#entries.set(path, entry);
    }
    entry.holders += 1;
    this.#idle.delete(entry);
    const held = entry;
    try {
      const file = await held.opening;
      return { file, release: () => this.#release(held) };
    } catch (error) {
      held.holders -= 1;
      this.#drop(held);
      throw error;
    }
  }

  /** Call this when a path was renamed or removed. The next `hold` opens the file again. */
  async forget(path: string): Promise<void> {
    const entry = this.#entries.get(path);
    if (entry === undefined) return;
    entry.closeOnRelease = true;
    this.#drop(entry);
    if (entry.holders === 0) await (await entry.opening).close();
  }

  /** Calls `forget` for every open path below `directory`. */
  async forgetIn(directory: string): Promise<void> {
    for (const path of [...this.#entries.keys()])
      if (path.startsWith(`${directory}/`)) await this.forget(path);
  }

  /** Closes unused handles. The others are closed when they are released. */
  async close(): Promise<void> {
    for (const path of [...this.#entries.keys()]) await this.forget(path);
  }

  #drop(entry: Entry): void {
    if (this.#entries.get(entry.path) === entry) this.#entries.delete(entry.path);
    this.#idle.delete(entry);
  }

  async #release(entry: Entry): Promise<void> {
    invariant(entry.holders > 0, 'a file is released once');
    entry.holders -= 1;
    if (entry.holders > 0) return;
    if (entry.closeOnRelease) {
      await (await entry.opening).close();
      return;
    }
    this.#idle.add(entry);
    if (this.#idle.size <= this.#maxIdle) return;
    const [oldest] = this.#idle;
    if (oldest !== undefined) await this.forget(oldest.path);
  }
}
