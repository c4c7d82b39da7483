// Lists the objects of one topic name that the cluster keeps because it cannot prove them obsolete, and
// deletes those that an operator has seen. Contract: a folder is changed only if it still has the ID under
// which it was listed. Its markers go last, so a deletion that fails leaves the rest protected. Memory is
// bounded by the keys of one folder.

import {
  borrowedPrefixesOf,
  clusterFolderOf,
  EMPTY_REMOTE_LOG,
  ownedPrefixesOf,
  type MetadataImage,
  type RemoteLogState,
  type RemoteTopic,
} from '@tidemark/controller';
import { encodeUtf8, type ObjectStore } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import {
  findRival,
  listMarkers,
  takeOverCommits,
  type CommitMarker,
  type Markers,
} from '../commit-markers.ts';
import { manifestCodec } from '../format/object-formats.ts';
import {
  folderOf,
  generationId,
  OBJECT_KINDS,
  parseObjectKey,
  type ObjectName,
} from '../format/object-keys.ts';
import { readIfIntact } from '../read/stored-manifests.ts';
import { deleteObjects, listPartitions, listSizes } from '../store-listing.ts';
import { summarizeRanges } from './offset-ranges.ts';
import { checkExtents } from './partition-inspection.ts';
import { findPrefixUsers } from './prefix-users.ts';
import { currentImage, type RestoreContext } from './restore-context.ts';
import type { DoubtfulFolder, DoubtfulReport, DoubtfulRequest } from './restore-types.ts';

/** The objects of one partition below one prefix. */
interface Folder {
  readonly prefix: string;
  readonly partition: number;
  /** Undefined if no topic of this cluster owns the prefix. */
  readonly owner: RemoteTopic | undefined;
}

interface StoredObject extends ObjectName {
  readonly key: string;
  readonly sizeBytes: number;
}

interface Contents {
  readonly objects: readonly StoredObject[];
  /** The conflict marker is the last one. */
  readonly markerKeys: readonly string[];
  readonly startOffset: number;
  /** Whether the leader may still commit the object. If it does not, it deletes the object itself. */
  readonly isPending: (object: StoredObject) => boolean;
  readonly keepReason: string;
}

const MAX_FOLDERS = 1_000;

/** Rejects with ObjectStoreError or TidemarkError. */
export async function resolveDoubtfulObjects(
  context: RestoreContext,
  { storedTopic, deleteIds }: DoubtfulRequest,
): Promise<DoubtfulReport> {
  const { scanner } = context;
  const found = await findFolders(context, storedTopic);
  if (found.length === 0) return { folders: [], isTruncated: false };
  const owned = new Set(prefixesOf(context.metadata.image, ownedPrefixesOf));
  const users = await findPrefixUsers(scanner, new Set(found.map(({ prefix }) => prefix)), (each) =>
    owned.has(each),
  );
  const folders: DoubtfulFolder[] = [];
  for (const folder of found.slice(0, MAX_FOLDERS)) {
    const contents = await readContents(context, folder);
    if (contents === undefined) continue;
    const { prefix, partition, owner } = folder;
    const { objects, markerKeys, isPending } = contents;
    const user = users.get(prefix);
    const keepReason =
      user === undefined
        ? contents.keepReason
        : `The topic in ${user} was restored from ${prefix}, and may need these objects. ${owner === undefined ? 'They stay while it exists.' : detachAdvice(storedTopic)}`;
    const isDeleted = keepReason === '' && deleteIds.some((id) => isListedAs(id, folder, contents));
    if (isDeleted) {
      // Manifests go first, so that a restore does not find one without its segments.
      for (const kind of OBJECT_KINDS) {
        const ofKind = objects.filter(
          (each) => each.key.startsWith(folderOf(prefix, partition, kind)) && !isPending(each),
        );
        await deleteObjects(
          scanner.store,
          ofKind.map(({ key }) => key),
        );
      }
      for (const key of markerKeys) await scanner.store.delete(key);
    }
    folders.push({
      id: idOf(folder, contents, contents.startOffset),
      prefix,
      partition,
      reason: owner === undefined ? 'no-topic' : 'conflict',
      objectCount: objects.length + markerKeys.length,
      sizeBytes: objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      offsets: summarizeRanges(objects.flatMap(({ offsets }) => offsets ?? [])),
      keepReason,
      isDeleted,
    });
  }
  return { folders, isTruncated: found.length > MAX_FOLDERS };
}

const detachAdvice = (topic: string): string =>
  `To resume without deleting anything, run "tidemark restore ${topic} --detach".`;

function prefixesOf(
  image: MetadataImage,
  select: (topic: RemoteTopic) => readonly string[],
): readonly string[] {
  return [...image.topics()].flatMap(({ id }) => {
    const remote = image.remoteTopic(id);
    return remote === undefined ? [] : select(remote);
  });
}

const isInUse = (image: MetadataImage, prefix: string): boolean =>
  image.retiredPrefixes().includes(prefix) ||
  prefixesOf(image, (topic) => [...ownedPrefixesOf(topic), ...borrowedPrefixesOf(topic)]).includes(prefix);

/**
 * The markers that contradict the metadata. `image` must be newer than the listing, or commits of this
 * cluster would be among them.
 */
function rivalsOf(
  image: MetadataImage,
  { prefix, partition }: Folder,
  owner: RemoteTopic,
  markers: Markers,
): readonly CommitMarker[] {
  const own =
    prefix === owner.prefix
      ? [image.remoteLog(owner.topicId, partition) ?? EMPTY_REMOTE_LOG]
      : takeOverCommits(owner);
  return markers.commits.filter((each) => findRival({ ...markers, commits: [each] }, own) !== undefined);
}

async function findFolders(context: RestoreContext, name: string): Promise<readonly Folder[]> {
  const { scanner } = context;
  const stored = await scanner.prefixes(clusterFolderOf(context.metadata.image.clusterId), name);
  // Get the metadata after the listing, so that it includes the topic of every listed prefix that this
  // cluster has written.
  const image = await currentImage(context);
  const topicId = image.topicByName(name)?.id;
  const owner = topicId && image.remoteTopic(topicId);
  const folders: Folder[] = [];
  for (const prefix of owner === undefined ? [] : ownedPrefixesOf(owner)) {
    const listings = await scanner.mapPartitions(
      await listPartitions(scanner.store, prefix),
      async (partition) => ({
        folder: { prefix, partition, owner },
        markers: await listMarkers(scanner.store, prefix, partition),
      }),
    );
    const later = await currentImage(context);
    for (const { folder, markers } of listings)
      if (markers.conflictKey !== undefined || rivalsOf(later, folder, owner!, markers).length > 0)
        folders.push(folder);
  }
  for (const prefix of stored.filter((each) => !isInUse(image, each)))
    for (const partition of await listPartitions(scanner.store, prefix))
      folders.push({ prefix, partition, owner: undefined });
  return folders;
}

/** Undefined if the folder is no longer doubtful. */
async function readContents(context: RestoreContext, folder: Folder): Promise<Contents | undefined> {
  const { store } = context.scanner;
  const { prefix, partition, owner } = folder;
  const markers = await listMarkers(store, prefix, partition);
  const conflict = markers.conflictKey === undefined ? [] : [markers.conflictKey];
  const objects: StoredObject[] = [];
  for (const kind of OBJECT_KINDS) {
    for (const [key, sizeBytes] of await listSizes(store, folderOf(prefix, partition, kind))) {
      const name = parseObjectKey(key);
      if (name !== undefined) objects.push({ ...name, key, sizeBytes });
    }
  }
  // Get the metadata after the listings. Each listed object of this cluster is then either committed,
  // obsolete, or named after the next manifest version.
  const image = await currentImage(context);
  if (owner === undefined) {
    const markerKeys = [...markers.commits.map(({ key }) => key), ...conflict];
    if (objects.length + markerKeys.length === 0 || isInUse(image, prefix)) return undefined;
    return { objects, markerKeys, startOffset: 0, isPending: () => false, keepReason: '' };
  }

  const rivals = rivalsOf(image, folder, owner, markers);
  if (image.remoteTopic(owner.topicId)?.prefix !== owner.prefix || rivals.length + conflict.length === 0)
    return undefined;
  const { name, partitions } = image.topicById(owner.topicId)!;
  const state = image.remoteLog(owner.topicId, partition) ?? EMPTY_REMOTE_LOG;
  const { listed, unreadable } = await listedKeys(store, state);
  const isPending = ({ version, leaderEpoch }: StoredObject): boolean =>
    prefix === owner.prefix &&
    version === state.version + 1 &&
    leaderEpoch === partitions[partition]?.leaderEpoch;
  return {
    // Pending uploads are left out only if there is no marker of another cluster (a rival). A leader with a
    // rival uploads nothing, so objects that look like its pending uploads can hold the rival's records.
    objects: objects.filter((each) => !listed.has(each.key) && (rivals.length > 0 || !isPending(each))),
    markerKeys: [...rivals.map(({ key }) => key), ...conflict],
    startOffset: state.startOffset,
    isPending,
    keepReason:
      unreadable === undefined
        ? ''
        : `${unreadable} is missing or damaged, so these objects may have the records of the partition. ${detachAdvice(name)}`,
  };
}

/**
 * Returns the keys of the committed manifest and of all objects that it lists. If the manifest or a page
 * cannot be read, `unreadable` is its key, and the set is incomplete.
 */
async function listedKeys(
  store: ObjectStore,
  { manifest: reference }: RemoteLogState,
): Promise<{ readonly listed: ReadonlySet<string>; readonly unreadable: string | undefined }> {
  const listed = new Set<string>();
  if (reference === undefined) return { listed, unreadable: undefined };
  const manifest = await readIfIntact(store, manifestCodec, reference);
  if (manifest === undefined) return { listed, unreadable: reference.key };
  let unreadable: string | undefined;
  listed.add(reference.key);
  for await (const { extent, isIntact } of checkExtents(store, manifest.extents)) {
    listed.add(extent.key);
    if (!isIntact && extent.level > 0) unreadable = extent.key;
  }
  return { listed, unreadable };
}

/**
 * Returns the ID with which an operator confirms the deletion of a folder. The ID includes a checksum of the
 * segment and marker keys, so it becomes invalid when they change.
 *
 * A partition with a conflict keeps uploading and expiring records. So the checksum leaves out manifests,
 * pages, and the segments that retention has dropped since the operator's listing. `listedStart` is the start
 * offset of the partition at the time of that listing.
 */
function idOf(
  { prefix, partition }: Folder,
  { objects, markerKeys, startOffset }: Contents,
  listedStart: number,
): string {
  const segments = objects.filter(
    ({ offsets }) =>
      offsets !== undefined && (offsets.endOffset <= listedStart || offsets.endOffset > startOffset),
  );
  const checksum = crc32cOfParts(
    [...segments.map(({ key }) => key), ...markerKeys].map((key) => encodeUtf8(key)),
  );
  return [generationId(prefix), partition, listedStart, checksum.toString(16)].join('.');
}

function isListedAs(id: string, folder: Folder, contents: Contents): boolean {
  const stem = `${generationId(folder.prefix)}.${folder.partition}.`;
  return id.startsWith(stem) && id === idOf(folder, contents, Number.parseInt(id.slice(stem.length), 10));
}
