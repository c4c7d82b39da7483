// Reads and checks the copy of a log. Functions reject with ObjectStoreError if the store fails, and return
// CORRUPT_MESSAGE for an object that is missing or damaged.

import { MalformedRecord } from '@tidemark/codec';
import type { LogCopy } from '@tidemark/controller';
import { failure, isFailure, type Failure, type ObjectStore } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import { DamagedObjectError, decodeObject, downloadChecked, isNotFound, listSizes } from '@tidemark/tiering';
import { copyIndexCodec, parentFolder, type Chunk } from './copy-format.ts';

/**
 * A sanity limit for downloads. It is larger than any valid index or chunk, even a chunk that ends with the
 * largest possible batch.
 */
const MAX_OBJECT_BYTES = 256 * 1024 * 1024;

export interface CopyInspection {
  /**
   * A message about the missing or damaged object with the highest offsets, or empty if the copy is intact.
   */
  readonly damage: string;
  /**
   * The offset from which the copy can be restored. Records before a damaged object are unusable too, because
   * that object may have contained their tombstones or transaction markers.
   */
  readonly intactOffset: number;
}

const damaged = (key: string, problem: string): Failure => failure('CORRUPT_MESSAGE', `${key} ${problem}`);

export async function readCopyIndex(
  store: ObjectStore,
  { indexKey, indexBytes }: LogCopy,
): Promise<readonly Chunk[] | Failure> {
  if (indexKey === '') return [];
  return download(store, indexKey, indexBytes, (bytes) => decodeObject(copyIndexCodec, bytes));
}

/**
 * Downloads a chunk and checks its CRC. The result consists of whole batches, so the first chunk can include
 * records below the copy's start offset.
 */
export function readChunk(
  store: ObjectStore,
  { indexKey }: LogCopy,
  { name, sizeBytes, crc }: Chunk,
): Promise<Uint8Array | Failure> {
  return download(store, parentFolder(indexKey) + name, sizeBytes, (bytes) => {
    if (crc32cOfParts([bytes]) !== crc) throw new MalformedRecord('does not match its CRC');
    return bytes;
  });
}

/**
 * Checks that all objects of a log copy exist and have the expected sizes, without downloading the records.
 */
export async function inspectCopy(store: ObjectStore, copy: LogCopy): Promise<CopyInspection> {
  const last = await findCopyDamage(store, copy, { readsRecords: false }).next();
  return last.done === true ? { damage: '', intactOffset: copy.startOffset } : last.value;
}

/**
 * Yields each missing or damaged object of a log copy, from the highest offsets to the lowest. With
 * `readsRecords`, the function also downloads the chunks, one at a time, to check their CRCs.
 */
export async function* findCopyDamage(
  store: ObjectStore,
  copy: LogCopy,
  { readsRecords }: { readonly readsRecords: boolean },
): AsyncGenerator<CopyInspection & { readonly key: string }> {
  if (copy.indexKey === '') return;
  const folder = parentFolder(copy.indexKey);
  const sizes = await listSizes(store, folder);
  const checkSize = (key: string, expected: number): Failure | undefined => {
    const found = sizes.get(key);
    if (found === expected) return undefined;
    return damaged(key, found === undefined ? 'is missing' : `has ${found} bytes instead of ${expected}`);
  };
  const chunks = checkSize(copy.indexKey, copy.indexBytes) ?? (await readCopyIndex(store, copy));
  if (isFailure(chunks)) {
    yield { key: copy.indexKey, damage: chunks.message, intactOffset: copy.endOffset };
    return;
  }
  for (const chunk of chunks.toReversed()) {
    const checked =
      checkSize(folder + chunk.name, chunk.sizeBytes) ??
      (readsRecords ? await readChunk(store, copy, chunk) : undefined);
    if (isFailure(checked))
      yield { key: folder + chunk.name, damage: checked.message, intactOffset: chunk.endOffset };
  }
}

/** Downloads and decodes an object. `decode` must throw MalformedRecord for wrong bytes. */
async function download<T>(
  store: ObjectStore,
  key: string,
  sizeBytes: number,
  decode: (bytes: Uint8Array) => T,
): Promise<T | Failure> {
  if (sizeBytes === 0 || sizeBytes > MAX_OBJECT_BYTES)
    return damaged(key, `is listed with ${sizeBytes} bytes`);
  try {
    return await downloadChecked(key, () => store.get(key, 0, sizeBytes), decode);
  } catch (cause) {
    if (isNotFound(cause)) return damaged(key, 'is missing');
    if (cause instanceof DamagedObjectError) return damaged(key, cause.problem.message);
    throw cause;
  }
}
