// An ext4 file system on a loop device, which can lose power. The device's backing file has only what the
// kernel has written to the device, so a copy of it lacks all that is still in the file system's page cache.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { messageOf, requirePrograms, Skipped } from '@tidemark/harness';

const SIZE_BYTES = 4 * 2 ** 30;
const MAX_COPY_ATTEMPTS = 100;
/** Columns of `/sys/block/DEVICE/stat`, from the kernel's Documentation/block/stat.rst. */
const STAT = { writes: 4, inFlight: 8, discards: 11 };

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();

const copy = (from: string, to: string): void => void run('cp', '--sparse=always', from, to);

/** All methods are synchronous, so that the cleanup after a signal never finds one of them half done. */
export class LoopDisk {
  /** The mount point of the file system. */
  readonly path: string;
  /** A tmpfs with the backing file. On a real disk, each copy would be written out at its first sync. */
  readonly folder: string;
  readonly #image: string;
  #device = '';

  /** Formats and mounts a disk in the new `folder`. Throws `Skipped` if this process cannot do that. */
  constructor(folder: string) {
    requirePrograms('mkfs.ext4', 'mount', 'umount', 'findmnt');
    this.folder = folder;
    this.path = join(folder, 'mounted');
    this.#image = join(folder, 'image');
    mkdirSync(folder);
    try {
      run('mount', '-t', 'tmpfs', 'tmpfs', folder);
      mkdirSync(this.path);
      writeFileSync(this.#image, '');
      truncateSync(this.#image, SIZE_BYTES);
      run('mkfs.ext4', '-q', '-J', 'size=16', this.#image);
      this.#mount();
    } catch (error) {
      this.dispose();
      throw new Skipped(`no loop device can be mounted, which needs root: ${messageOf(error).trim()}`);
    }
  }

  /**
   * Saves what a power failure would leave. The programs that use the disk must be stopped. The kernel still
   * writes back their pages, and a copy that overlaps such a write could mix two states of the device. So the
   * copy is repeated until the device was idle throughout.
   */
  saveTo(file: string): void {
    for (let attempt = 0; attempt < MAX_COPY_ATTEMPTS; attempt++) {
      const before = this.#finishedChanges();
      copy(this.#image, file);
      if (before !== undefined && before === this.#finishedChanges()) return;
    }
    throw new Error(`${this.path} was written during each of ${MAX_COPY_ATTEMPTS} copies`);
  }

  /** Continues with a copy of a saved file, which stays as it is. No program may have the disk open. */
  restoreFrom(file: string): void {
    run('umount', this.path);
    // The kernel releases the device in the background, so the copy must be a new file.
    rmSync(this.#image);
    copy(file, this.#image);
    this.#mount();
  }

  /** Unmounts whatever is mounted in the folder, which also releases the device. */
  dispose(): void {
    spawnSync('umount', ['--lazy', this.folder]);
  }

  #mount(): void {
    // `discard` keeps the backing file small, and `noinit_itable` keeps the kernel from writing by itself.
    run('mount', '-t', 'ext4', '-o', 'loop,discard,noinit_itable', this.#image, this.path);
    this.#device = basename(run('findmnt', '--noheadings', '--output', 'SOURCE', this.path));
  }

  /** The number of writes and discards that the device has finished. Undefined while it is busy. */
  #finishedChanges(): number | undefined {
    const stat = readFileSync(`/sys/block/${this.#device}/stat`, 'utf8').trim().split(/\s+/).map(Number);
    return stat[STAT.inFlight] === 0 ? stat[STAT.writes]! + stat[STAT.discards]! : undefined;
  }
}
