// Finds the manifests of a partition by listing them, for logs that the controller does not know. Functions
// reject with ObjectStoreError.

import type { FieldCodec } from '@tidemark/codec';
import { ObjectStoreError, type ObjectStore } from '@tidemark/core';
import { manifestCodec, NewerObjectFormat, type Manifest } from '../format/object-formats.ts';
import { folderOf, parseObjectKey } from '../format/object-keys.ts';
import { listPages } from '../store-listing.ts';
import { downloadDecoded } from './checked-download.ts';
import { DamagedObjectError } from './read-errors.ts';
import type { ObjectReference } from './remote-catalog.ts';

export interface StoredManifest {
  readonly reference: ObjectReference;
  readonly manifest: Manifest;
}

/** Far above the size of any manifest or page. */
const MAX_OBJECT_BYTES = 4 * 1024 * 1024;

/** Lists the manifests of a partition, newest first. */
export async function listManifests(
  store: ObjectStore,
  prefix: string,
  partition: number,
): Promise<readonly ObjectReference[]> {
  const found: ObjectReference[] = [];
  for await (const { objects } of listPages(store, folderOf(prefix, partition, 'manifests')))
    found.push(...objects.filter(({ key }) => parseObjectKey(key) !== undefined));
  return found.sort((one, other) => (one.key < other.key ? 1 : -1));
}

/**
 * Returns the first intact manifest in `listed`. The controller may never have committed that manifest, but
 * even then it lists only committed records.
 */
export async function firstValidManifest(
  store: ObjectStore,
  listed: readonly ObjectReference[],
): Promise<StoredManifest | undefined> {
  for (const reference of listed) {
    const manifest = await readIfIntact(store, manifestCodec, reference);
    if (manifest !== undefined) return { reference, manifest };
  }
  return undefined;
}

/** Why a listed manifest cannot be read, for example because of its format. Undefined if it can. */
export async function manifestProblem(
  store: ObjectStore,
  { key, sizeBytes }: ObjectReference,
): Promise<string | undefined> {
  if (sizeBytes === 0 || sizeBytes > MAX_OBJECT_BYTES) return `${key} has ${sizeBytes} bytes`;
  try {
    await downloadDecoded(store, manifestCodec, key, 0, sizeBytes);
    return undefined;
  } catch (cause) {
    if (cause instanceof DamagedObjectError) return `${key} ${cause.problem.message}`;
    if (isNotFound(cause)) return undefined;
    throw cause;
  }
}

/**
 * Downloads and decodes an object. Resolves with undefined if the object is missing or damaged. An outage or
 * a newer format causes a rejection instead. If they counted as damage, callers would fall back to an older
 * manifest, or delete objects that the newer manifest needs.
 */
export async function readIfIntact<T>(
  store: ObjectStore,
  codec: FieldCodec<T>,
  { key, sizeBytes }: ObjectReference,
): Promise<T | undefined> {
  if (sizeBytes === 0 || sizeBytes > MAX_OBJECT_BYTES) return undefined;
  try {
    return await downloadDecoded(store, codec, key, 0, sizeBytes);
  } catch (cause) {
    if (cause instanceof DamagedObjectError && cause.problem instanceof NewerObjectFormat) {
      const text = `the object ${cause.problem.message}. Upgrade this cluster`;
      throw new ObjectStoreError('rejected', 'get', key, text);
    }
    if (isLost(cause)) return undefined;
    throw cause;
  }
}

export const isNotFound = (cause: unknown): boolean =>
  cause instanceof ObjectStoreError && cause.code === 'not_found';

/** Whether the error says that an object is missing or damaged, and not that the store has failed. */
export const isLost = (cause: unknown): cause is ObjectStoreError =>
  isNotFound(cause) || cause instanceof DamagedObjectError;

/** Asks the store for the last byte of the object. No cache is involved. */
export async function isStored(store: ObjectStore, { key, sizeBytes }: ObjectReference): Promise<boolean> {
  try {
    await store.get(key, sizeBytes - 1, 1);
    return true;
  } catch (cause) {
    if (isNotFound(cause)) return false;
    throw cause;
  }
}
