// The manifest of a log lists what its directory must contain, so that recovery can distinguish a lost file
// from one that never existed. Contract: it may lag behind the log, but never claims more than is durable. It
// is therefore withdrawn before a listed segment is cut or replaced. Without a manifest, the indexes are
// verified against the log.

import { decodeUtf8, DiskError, encodeUtf8 } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { readWholeFile, replaceFile, removeIfExists } from '../disk/atomic-file.ts';
import type { LogContext } from '../log-context.ts';
import { MANIFEST_FILE } from '../disk/segment-files.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import type { StoredSegment } from '../segment/segment.ts';

export interface LogRecoveryManifest {
  /** A copy of the partition's entry in `log-start-offset-checkpoint`. */
  readonly logStartOffset: number;
  /** The log is synced at least up to here. */
  readonly flushedOffset: number;
  readonly segments: readonly StoredSegment[];
}

interface SavedLog {
  readonly name: string;
  readonly logStartOffset: number;
  readonly syncedOffset: number;
  readonly segments: SegmentList;
}

const VERSION = 1;
const MAX_FILE_BYTES = 256 * 1024 * 1024;

/** The file has two lines: the version with the CRC32C of the rest, and the manifest as JSON. */
const headerOf = (body: string): string => `${VERSION} ${crc32c(encodeUtf8(body))}\n`;

function encodeBody({ segments, logStartOffset }: SavedLog, flushedOffset: number): string {
  const stored = segments.all().flatMap((segment) => segment.stored ?? []);
  const manifest: LogRecoveryManifest = { logStartOffset, flushedOffset, segments: stored };
  return `${JSON.stringify(manifest)}\n`;
}

/** The manifest file of one log. */
export class ManifestFile {
  readonly #context: LogContext;
  readonly #directory: string;
  /** The first line of the file: empty if it is not known, undefined if there is no file. */
  #header: string | undefined;
  /** The flushed offset in the file. */
  #flushedOffset = 0;

  constructor(context: LogContext, directory: string) {
    this.#context = context;
    this.#directory = directory;
  }

  async load(): Promise<LogRecoveryManifest | 'missing' | 'damaged'> {
    const bytes = await readWholeFile(this.#context.disk, this.#path, MAX_FILE_BYTES);
    if (bytes === undefined) return 'missing';
    const text = decodeUtf8(bytes);
    const body = text.slice(text.indexOf('\n') + 1);
    const header = headerOf(body);
    const isIntact = text === header + body;
    this.#header = isIntact ? header : '';
    if (!isIntact) return 'damaged';
    const manifest = JSON.parse(body) as LogRecoveryManifest;
    this.#flushedOffset = manifest.flushedOffset;
    return manifest;
  }

  /** Whether `save` would change nothing but the flushed offset. */
  describes(log: SavedLog): boolean {
    if (this.#header !== undefined) return this.#header === headerOf(encodeBody(log, this.#flushedOffset));
    return log.logStartOffset === 0 && log.segments.all().every(({ stored }) => stored === undefined);
  }

  /**
   * Writes the manifest if it has changed. Rejects with the disk's error, in which case the old manifest
   * remains valid.
   */
  async save(log: SavedLog): Promise<void> {
    const { name, logStartOffset, syncedOffset } = log;
    // Record 0 if the log has no synced records. A follower's first batch may begin below the log start
    // offset, and if a crash tears that batch, recovery must not take it for synced data.
    const flushedOffset = syncedOffset > logStartOffset ? syncedOffset : 0;
    const body = encodeBody(log, flushedOffset);
    const header = headerOf(body);
    if (header === this.#header || (this.#header === undefined && syncedOffset === 0)) return;
    // Save the log start offset in `log-start-offset-checkpoint` first. Every log with a manifest then has an
    // entry there, so recovery notices if both copies of the offset are lost.
    await this.#context.saveLogStart(name, logStartOffset);
    this.#header = '';
    await replaceFile(this.#context.disk, this.#directory, MANIFEST_FILE, encodeUtf8(header + body));
    this.#header = header;
    this.#flushedOffset = flushedOffset;
  }

  /** Durably removes the file, which also works on a full disk. Other errors take the folder offline. */
  async withdraw(): Promise<void> {
    if (this.#header === undefined) return;
    const { disk } = this.#context;
    this.#header = '';
    try {
      await removeIfExists(disk, this.#path);
      await disk.syncDirectory(this.#directory);
    } catch (error) {
      if (error instanceof DiskError) this.#context.handleDiskError(error);
      throw error;
    }
    this.#header = undefined;
  }

  get #path(): string {
    return `${this.#directory}/${MANIFEST_FILE}`;
  }
}
