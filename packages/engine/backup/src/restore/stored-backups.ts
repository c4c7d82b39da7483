// Finds and reads backups in the bucket. A history is the folder that holds the successive backups of one
// incarnation of a cluster. All functions reject with ObjectStoreError or TidemarkError.

import type { FieldCodec } from '@tidemark/codec';
import { HISTORY_FOLDER_PREFIX, historyOf, type MetadataImage } from '@tidemark/controller';
import { TidemarkError, type ObjectStore } from '@tidemark/core';
import {
  DamagedObjectError,
  decodeObject,
  downloadChecked,
  isNotFound,
  listFolderNames,
  listSizes,
} from '@tidemark/tiering';
import {
  backupManifestCodec,
  MANIFEST_NAME,
  stateObjectCodec,
  type BackupManifest,
  type StateChunk,
} from '../backup-format.ts';
import { LOGS_FOLDER_NAME } from '../copy/copy-format.ts';

export interface StoredBackup {
  readonly prefix: string;
  readonly manifest: BackupManifest;
}

/** A sanity limit for downloads, which is larger than any valid manifest or state object. */
const MAX_OBJECT_BYTES = 128 * 1024 * 1024;

/** Returns the ID by which operators select a backup, which is the last folder name in its prefix. */
export const backupId = (prefix: string): string => prefix.split('/').at(-2)!;

/** Lists the IDs of the backups in a history folder, oldest first, including incomplete backups. */
export const listBackupIds = async (store: ObjectStore, history: string): Promise<readonly string[]> =>
  (await listFolderNames(store, history)).filter((name) => name !== LOGS_FOLDER_NAME);

/**
 * Returns the backup of `cluster` with this ID, or the latest backup if `id` is empty (undefined if there is
 * none). Rejects if the ID is unknown, or if several histories compete for the latest backup.
 */
export async function chooseBackup(
  store: ObjectStore,
  image: MetadataImage,
  cluster: string,
  id: string,
): Promise<StoredBackup | undefined> {
  const found: StoredBackup[] = [];
  for (const history of await otherHistories(store, image, cluster)) {
    const latest = await latestBackup(store, history, id);
    if (latest !== undefined) found.push(latest);
  }
  if (id !== '' && found.length === 0)
    throw new TidemarkError(
      'RESOURCE_NOT_FOUND',
      `Cluster ${cluster} has no complete backup ${id.slice(0, 64)}. Leave out --backup to use the latest one.`,
    );
  const current = withoutParents(found);
  if (current.length <= 1) return current[0];
  const listed = current.map(
    ({ prefix, manifest }) => `${backupId(prefix)} of ${new Date(manifest.takenMs).toISOString()}`,
  );
  const message = `Several clusters with the ID ${cluster} have stored backups, for example in a drill or after a start from older volumes: ${listed.join(', ')}. Compare them with --dry-run, and select one with --backup.`;
  throw new TidemarkError('INVALID_REQUEST', message);
}

/** The folders with backups of `cluster`, apart from the one that this cluster writes to. */
export async function otherHistories(
  store: ObjectStore,
  image: MetadataImage,
  cluster: string,
): Promise<readonly string[]> {
  const own = image.backups().map(({ prefix }) => historyOf(prefix));
  return (await listFolderNames(store, `${cluster}/`))
    .filter((name) => name.startsWith(HISTORY_FOLDER_PREFIX))
    .map((name) => `${cluster}/${name}/`)
    .filter((history) => !own.includes(history));
}

/**
 * Given the latest backup of each history, drops every backup from which another of these clusters was
 * restored, because the restored cluster supersedes it. If the original cluster took further backups after
 * that, both candidates remain.
 */
export const withoutParents = (latest: readonly StoredBackup[]): readonly StoredBackup[] =>
  latest.filter(({ prefix }) => !latest.some(({ manifest }) => manifest.parent === prefix));

/**
 * Returns the newest complete backup in a history, or the backup `id` unless `id` is empty. With the default
 * `read`, a damaged manifest is an error, because silently using an older backup would lose more data.
 */
export async function latestBackup(
  store: ObjectStore,
  history: string,
  id: string,
  read = readBackup,
): Promise<StoredBackup | undefined> {
  const names = (await listBackupIds(store, history)).filter((name) => id === '' || name === id).reverse();
  for (const name of names) {
    const backup = await read(store, `${history}${name}/`);
    if (backup !== undefined) return backup;
  }
  return undefined;
}

/**
 * Reads the manifest of a backup. Resolves with undefined if the manifest does not exist, and rejects if it
 * is damaged.
 */
export async function readBackup(store: ObjectStore, prefix: string): Promise<StoredBackup | undefined> {
  const sizeBytes = (await listSizes(store, prefix)).get(prefix + MANIFEST_NAME);
  if (sizeBytes === undefined) return undefined;
  return {
    prefix,
    manifest: await readObject(store, backupManifestCodec, prefix, { name: MANIFEST_NAME, sizeBytes }),
  };
}

/** Reads the manifest of a backup, and resolves with undefined if the manifest is missing or damaged. */
export const readIntactBackup = (store: ObjectStore, prefix: string): Promise<StoredBackup | undefined> =>
  readBackup(store, prefix).catch((cause: unknown) => {
    if (cause instanceof TidemarkError) return undefined;
    throw cause;
  });

/** Yields the stored records of the internal topics, keeping only one state object in memory at a time. */
export async function* stateChunks(
  store: ObjectStore,
  { prefix, manifest }: StoredBackup,
): AsyncGenerator<StateChunk> {
  // Read each object with its actual size, not the size in the manifest. The store would report a read past
  // the end of a truncated object as an outage, whereas a failed CRC correctly reports damage.
  const sizes = await listSizes(store, prefix);
  for (const { name, sizeBytes } of manifest.states)
    yield* await readObject(store, stateObjectCodec, prefix, {
      name,
      sizeBytes: sizes.get(prefix + name) ?? sizeBytes,
    });
}

async function readObject<T>(
  store: ObjectStore,
  codec: FieldCodec<T>,
  prefix: string,
  { name, sizeBytes }: BackupManifest['states'][number],
): Promise<T> {
  const key = prefix + name;
  if (sizeBytes === 0 || sizeBytes > MAX_OBJECT_BYTES)
    throw await unusableBackup(store, prefix, `${key} has ${sizeBytes} bytes`);
  try {
    return await downloadChecked(
      key,
      () => store.get(key, 0, sizeBytes),
      // Decode from a plain Uint8Array, because its `slice` copies the bytes, whereas `slice` of a Buffer
      // returns a view.
      ({ buffer, byteOffset }) => decodeObject(codec, new Uint8Array(buffer, byteOffset, sizeBytes)),
    );
  } catch (cause) {
    if (isNotFound(cause)) throw await unusableBackup(store, prefix, `${key} is missing`);
    if (!(cause instanceof DamagedObjectError)) throw cause;
    throw await unusableBackup(store, prefix, `${key} ${cause.problem.message}`);
  }
}

/** Returns the error for a backup with a missing or damaged object. It names the backup to use instead. */
async function unusableBackup(store: ObjectStore, prefix: string, problem: string): Promise<TidemarkError> {
  const older = (await listBackupIds(store, historyOf(prefix)))
    .filter((each) => each < backupId(prefix))
    .at(-1);
  const remedy =
    older === undefined
      ? 'restore only the tiered topics with --topics-only'
      : `use the previous one with --backup=${older}`;
  return new TidemarkError('KAFKA_STORAGE_ERROR', `${problem}. Put the object back, or ${remedy}.`);
}
