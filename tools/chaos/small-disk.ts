// A small tmpfs as a disk that a test can fill. It is only mounted in a separate mount namespace
// (`unshare -rm`), so that it disappears with the processes.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';

const SIZE_MIB = 512;
const CHUNKS = [1024 * 1024, 4096, 1];

export class SmallDisk {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  /** Returns why no disk could be mounted as a string. */
  static mount(path: string): SmallDisk | string {
    mkdirSync(path);
    const done = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${SIZE_MIB}m`, 'tmpfs', path]);
    if (done.status === 0) return new SmallDisk(path);
    return `no tmpfs can be mounted: ${done.error?.message ?? done.stderr.toString().trim()}`;
  }

  /**
   * Fills the disk completely. Only the unused parts of existing pages remain. That can take seconds, and
   * must not block this process, which also runs the clients and the links between the nodes.
   */
  async fill(): Promise<void> {
    const file = await open(this.#filler, 'a');
    try {
      for (const chunk of CHUNKS.map((size) => Buffer.alloc(size))) while (await hasWritten(file, chunk));
    } finally {
      await file.close();
    }
  }

  free(): Promise<void> {
    return rm(this.#filler, { force: true });
  }

  /** Removes all files, like a replacement of the disk. */
  empty(): void {
    for (const name of readdirSync(this.path)) rmSync(join(this.path, name), { recursive: true });
  }

  get #filler(): string {
    return join(this.path, 'filler');
  }
}

async function hasWritten(file: FileHandle, bytes: Uint8Array): Promise<boolean> {
  try {
    return (await file.write(bytes)).bytesWritten > 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOSPC') return false;
    throw error;
  }
}
