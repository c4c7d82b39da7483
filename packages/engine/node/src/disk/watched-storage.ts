// The disk and the metadata store of a node, with every operation reported to its `DiskWatchdog`. Contract:
// results and their order do not change.

import type { Disk, DiskFile, KeyValueStore } from '@tidemark/core';
import type { DiskWatchdog } from './disk-watchdog.ts';

type Watchdog = Pick<DiskWatchdog, 'watch'>;

export function watchedDisk(disk: Disk, watchdog: Watchdog): Disk {
  return {
    open: (path, mode) =>
      watchdog.watch('open', path, disk.open(path, mode)).then((file) => new WatchedFile(file, watchdog)),
    list: (path) => watchdog.watch('list', path, disk.list(path)),
    makeDirectory: (path) => watchdog.watch('makeDirectory', path, disk.makeDirectory(path)),
    rename: (from, to) => watchdog.watch('rename', from, disk.rename(from, to)),
    removeFile: (path) => watchdog.watch('removeFile', path, disk.removeFile(path)),
    // Not watched, because its duration grows with the size of the tree.
    removeTree: (path) => disk.removeTree(path),
    stat: (path) => watchdog.watch('stat', path, disk.stat(path)),
    setModified: (path, ms) => watchdog.watch('setModified', path, disk.setModified(path, ms)),
    syncDirectory: (path) => watchdog.watch('syncDirectory', path, disk.syncDirectory(path)),
    // Not watched, because a local file system responds from memory.
    space: () => disk.space(),
    lockDirectory: (path) => watchdog.watch('lockDirectory', path, disk.lockDirectory(path)),
  };
}

/** `path` names the store in reports. */
export function watchedStore(store: KeyValueStore, path: string, watchdog: Watchdog): KeyValueStore {
  return {
    write: (writes, options) => watchdog.watch('write', path, store.write(writes, options)),
    get: (key) => watchdog.watch('read', path, store.get(key)),
    iterate: (range) => {
      const iterator = store.iterate(range);
      return {
        next: (maxBytes) => watchdog.watch('read', path, iterator.next(maxBytes)),
        close: () => iterator.close(),
      };
    },
    close: () => watchdog.watch('close', path, store.close()),
  };
}

class WatchedFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #watchdog: Watchdog;

  constructor(file: DiskFile, watchdog: Watchdog) {
    this.path = file.path;
    this.#file = file;
    this.#watchdog = watchdog;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#watchdog.watch('read', this.path, this.#file.read(into, position));
  }

  write(parts: readonly Uint8Array[], position: number): Promise<number> {
    return this.#watchdog.watch('write', this.path, this.#file.write(parts, position));
  }

  sync(): Promise<void> {
    return this.#watchdog.watch('sync', this.path, this.#file.sync());
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#watchdog.watch('truncate', this.path, this.#file.truncate(sizeBytes));
  }

  sizeBytes(): Promise<number> {
    return this.#watchdog.watch('size', this.path, this.#file.sizeBytes());
  }

  close(): Promise<void> {
    return this.#watchdog.watch('close', this.path, this.#file.close());
  }
}
