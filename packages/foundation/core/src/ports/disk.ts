// Disk: files and directories for the log. Paths are `/`-separated and relative to the root of the Disk.
// Implementations reject paths that leave it.
//
// What survives a power failure (the simulated disk discards everything else):
//   written bytes                        only after `DiskFile.sync()` on that file, or with `write-through`
//   created, renamed and removed names   only after `syncDirectory()` on the directory that contains them
// After a failed `sync()` the kernel may have dropped the dirty pages. Never rely on a later sync of the same
// file.

/** Named after errno. `EBADMSG`: the stored data is corrupt. Errors without a matching name are `EIO`. */
export type DiskErrorCode =
  | 'ENOENT'
  | 'EEXIST'
  | 'ENOSPC'
  | 'EIO'
  | 'EACCES'
  | 'EROFS'
  | 'EMFILE'
  | 'ELOCKED'
  | 'EINVAL'
  | 'EBADMSG';

/** The message includes that of the cause, unless the code already says the same. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: DiskErrorCode;
  readonly path: string;
  /** The method of `Disk` or `DiskFile` that failed, sometimes followed by a remark. */
  readonly operation: string;

  constructor(code: DiskErrorCode, path: string, operation: string, options?: { readonly cause?: unknown }) {
    super(`${operation} ${path}: ${code}${detailOf(options?.cause, code)}`, options);
    this.code = code;
    this.path = path;
    this.operation = operation;
  }
}

function detailOf(cause: unknown, code: DiskErrorCode): string {
  if (cause instanceof DiskError) return detailOf(cause.cause, code);
  return cause instanceof Error && !cause.message.startsWith(`${code}:`) ? ` (${cause.message})` : '';
}

export interface DiskFile {
  readonly path: string;
  /**
   * Reads up to `into.length` bytes from `position` and returns the number of bytes read. It is lower only at
   * the end of the file (0 when `position` is at or after it).
   */
  read(into: Uint8Array, position: number): Promise<number>;
  /**
   * Writes the parts consecutively from `position` in one gathered write and returns the number of bytes
   * written. A short write is not an error: the caller writes the rest. The file grows as needed, and gaps
   * are filled with zeros. The parts must not change until the promise settles.
   */
  write(parts: readonly Uint8Array[], position: number): Promise<number>;
  /** Makes written bytes and the file size durable (fdatasync). */
  sync(): Promise<void>;
  /** Shortens the file or extends it with zeros. Durable after `sync()`. */
  truncate(sizeBytes: number): Promise<void>;
  sizeBytes(): Promise<number>;
  /** Idempotent. Does not sync. */
  close(): Promise<void>;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly kind: 'file' | 'directory';
}

export interface FileStat {
  readonly kind: 'file' | 'directory';
  readonly sizeBytes: number;
  /** When the content was last written or truncated, in whole milliseconds since the Unix epoch. */
  readonly modifiedMs: number;
}

export interface FileSystemSpace {
  readonly totalBytes: number;
  /** What this process may still write. A quota or a lack of inodes can make a write fail earlier. */
  readonly usableBytes: number;
}

export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * - `read`: the file must exist.
 * - `write`: the file must exist, for reading and writing.
 * - `write-through`: like `write`, but each write is durable when it resolves (O_DSYNC). A failed write may
 *   be a failed sync.
 * - `create`: for reading and writing, created if it does not exist, never truncated.
 */
export type OpenMode = 'read' | 'write' | 'write-through' | 'create';

export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /** Sorted by name. `ENOENT` if the directory does not exist. */
  list(path: string): Promise<readonly DirectoryEntry[]>;
  /** Creates the directory and missing parents and syncs their names. No error if it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Atomically replaces the target if it exists. */
  rename(from: string, to: string): Promise<void>;
  /** `ENOENT` if the file does not exist. */
  removeFile(path: string): Promise<void>;
  /** Removes a directory and its content. No error if it does not exist. */
  removeTree(path: string): Promise<void>;
  /** `undefined` if the path does not exist. */
  stat(path: string): Promise<FileStat | undefined>;
  /** Sets `FileStat.modifiedMs` of a file, so that a copy can keep the time of its original. */
  setModified(path: string, modifiedMs: number): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** The space of the file system that has the root. `undefined` if the file system does not tell. */
  space(): Promise<FileSystemSpace | undefined>;
  /**
   * Locks the directory against other processes and other callers in this process. `ELOCKED` if it is already
   * locked.
   */
  lockDirectory(path: string): Promise<DirectoryLock>;
}
