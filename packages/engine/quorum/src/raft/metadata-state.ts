// The applied metadata of a replica: the current image in memory, and the stored image, which lags behind by
// a limited time and is used for restarts and snapshots.
//
// Contract: `apply` is synchronous and in offset order. Writes to the store are sequential, and each one
// contains the difference between two images. After a failed write nothing more is written, and the owner is
// notified.

import { sleep } from '@tidemark/async';
import { MalformedRecord } from '@tidemark/codec';
import {
  applyRecords,
  ImageLoader,
  imageWrites,
  MetadataImage,
  type MetadataRecord,
} from '@tidemark/controller';
import {
  failure,
  invariant,
  TidemarkError,
  type Clock,
  type KeyValueEntry,
  type KeyValueIterator,
  type Timer,
} from '@tidemark/core';
import type { InstallSnapshot, LogPosition, VoterSet } from '@tidemark/raft';
import { afterSockets, METADATA_RECORDS_PER_TURN } from './apply-pacer.ts';
import { decodeSnapshotChunk, type StoredImageInfo, type MetadataStore } from './metadata-store.ts';

export type ImageListener = (image: MetadataImage, previous: MetadataImage) => void;

export interface MetadataStateOptions {
  readonly store: MetadataStore;
  readonly clock: Clock;
  /** Returns the voters in effect once everything below the offset is applied. */
  readonly votersAsOf: (offset: LogPosition['endOffset']) => VoterSet;
  /** Maximum delay before applied metadata is written to the store (not yet synced), in ms. */
  readonly saveAfterMs: number;
  readonly onFatal: (cause: unknown) => void;
}

const LOAD_BYTES = 1024 * 1024;

interface Applied {
  readonly image: MetadataImage;
  readonly position: LogPosition;
}

export class MetadataState {
  readonly #options: MetadataStateOptions;
  readonly #listeners = new Set<ImageListener>();
  #applied: Applied;
  #saved: Applied;
  /**
   * Serializes the operations on the store. Rejected after the first failure, which prevents all later
   * operations.
   */
  #queueTail: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #isClosed = false;

  private constructor(options: MetadataStateOptions, loaded: Applied) {
    this.#options = options;
    this.#applied = loaded;
    this.#saved = loaded;
  }

  /** Loads the stored image. Rejects with TidemarkError when it cannot be read. */
  static async load(store: MetadataStore, { position }: StoredImageInfo): Promise<MetadataImage> {
    const loader = new ImageLoader();
    const iterator = store.iterateImage();
    try {
      for (
        let some = await iterator.next(LOAD_BYTES);
        some.length > 0;
        some = await iterator.next(LOAD_BYTES)
      ) {
        addAll(loader, some);
      }
    } finally {
      await iterator.close();
    }
    const image = built(loader);
    invariant(
      image.offset < position.endOffset || position.endOffset === 0,
      'the stored image has its position',
    );
    return image;
  }

  static of(options: MetadataStateOptions, image: MetadataImage, position: LogPosition): MetadataState {
    return new MetadataState(options, { image, position });
  }

  /** The image with everything that is applied. */
  get image(): MetadataImage {
    return this.#applied.image;
  }

  /** Everything below this position is applied. */
  get position(): LogPosition {
    return this.#applied.position;
  }

  /** Everything below this position is in the store. */
  get savedPosition(): LogPosition {
    return this.#saved.position;
  }

  /** Calls the listener after every change, in order. Returns an unsubscribe function. */
  onImage(listener: ImageListener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * Applies the records of one committed entry, which ends at `position`. The caller can pass the resulting
   * image as `after` if it is already computed.
   */
  apply(
    baseOffset: number,
    position: LogPosition,
    records: readonly MetadataRecord[],
    after?: MetadataImage,
  ): void {
    invariant(baseOffset === this.#applied.position.endOffset, 'metadata is applied without a gap', {
      baseOffset,
    });
    const previous = this.#applied.image;
    const image = after ?? applyRecords(previous, records, baseOffset);
    this.#applied = { image, position };
    this.#saveSoon();
    if (image !== previous) for (const listener of this.#listeners) listener(image, previous);
  }

  /**
   * Replaces the image with a snapshot. Resolves when it is stored and applied. Rejects when it cannot be
   * read or stored.
   */
  install(snapshot: InstallSnapshot): Promise<void> {
    // The installation is serialized with the other writes to the store. Otherwise a diff against the old
    // image could be written on top of the snapshot.
    return this.#serialize(() => this.#install(snapshot));
  }

  async #install({ snapshot, voters, chunks }: InstallSnapshot): Promise<void> {
    const loader = new ImageLoader();
    const entries: KeyValueEntry[] = [];
    for (const chunk of chunks) {
      for (const entry of decodedChunk(chunk)) {
        addAll(loader, [entry]);
        if (entries.push(entry) % METADATA_RECORDS_PER_TURN === 0) await sleep(this.#options.clock, 0);
      }
    }
    const image = built(loader);
    const installed: Applied = { image, position: { endOffset: snapshot.endOffset, term: snapshot.term } };
    await this.#options.store.replaceImage(entries, { position: installed.position, voters });
    const previous = this.#applied.image;
    this.#applied = installed;
    this.#saved = installed;
    for (const listener of this.#listeners) listener(image, previous);
  }

  /** Writes the current image to the store. Durable if `sync` is set. */
  async save(sync: boolean): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await this.#serialize(() => this.#write(sync));
  }

  /** Like `save` with `sync`. Resolves with the position that is durable. */
  saveDurably(): Promise<LogPosition> {
    return this.#serialize(async () => {
      await this.#write(true);
      return this.#saved.position;
    });
  }

  /**
   * Opens the newest image in the store as a snapshot and returns its position. The caller closes the
   * iterator.
   */
  openSnapshot(): Promise<{ readonly position: LogPosition; readonly entries: KeyValueIterator }> {
    // Serialized with writes: no other write may happen between writing the image and opening the iterator.
    return this.#serialize(async () => {
      await this.#write(false);
      return { position: this.#saved.position, entries: this.#options.store.iterateImage() };
    });
  }

  /**
   * Resolves when no store operation is in progress. `isSaved`: store the applied image first, and reject if
   * that fails.
   */
  async close(isSaved: boolean): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (isSaved) await this.save(true);
    else await Promise.allSettled([this.#queueTail]);
  }

  /** The difference to the stored image is computed in one turn, so it must not grow large. */
  get #isFarAhead(): boolean {
    const recordCount = this.position.endOffset - this.savedPosition.endOffset;
    // One record deletes all partitions of a topic.
    const deletedCount = this.#saved.image.parts.partitionCount - this.image.parts.partitionCount;
    return Math.max(recordCount, deletedCount) > METADATA_RECORDS_PER_TURN;
  }

  #saveSoon(): void {
    const isDue = this.#isFarAhead;
    if ((this.#timer !== undefined && !isDue) || this.#isClosed) return;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.setTimer(isDue ? 0 : this.#options.saveAfterMs, () => {
      this.#timer = undefined;
      this.save(false).catch((cause: unknown) => this.#options.onFatal(cause));
    });
  }

  #serialize<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queueTail.then(work);
    this.#queueTail = done.then(() => undefined);
    // Avoid an unhandled rejection. The caller gets the error from `done`, and later callers get it from
    // `#queueTail`.
    this.#queueTail.catch(() => undefined);
    return done;
  }

  async #write(sync: boolean): Promise<void> {
    const { store, votersAsOf } = this.#options;
    // Applying these records has already taken this turn.
    if (this.#isFarAhead) await afterSockets(this.#options.clock);
    const next = this.#applied;
    if (next === this.#saved && !sync) return;
    const writes = imageWrites(next.image, this.#saved.image);
    const voters = votersAsOf(next.position.endOffset);
    await store.saveImage(writes, { position: next.position, voters }, sync);
    this.#saved = next;
  }
}

function addAll(loader: ImageLoader, entries: readonly KeyValueEntry[]): void {
  for (const entry of entries) {
    const error = loader.add(entry);
    if (error !== undefined) throw TidemarkError.from(error);
  }
}

function built(loader: ImageLoader): MetadataImage {
  const result = loader.build();
  if (result instanceof MetadataImage) return result;
  throw TidemarkError.from(result);
}

function decodedChunk(chunk: Uint8Array): readonly KeyValueEntry[] {
  try {
    return decodeSnapshotChunk(chunk);
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    throw TidemarkError.from(failure('CORRUPT_MESSAGE', `A metadata snapshot ${error.message}.`));
  }
}
