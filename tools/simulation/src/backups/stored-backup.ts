// A backup as the checks see it: its manifest and its objects, read directly from the bucket.

import { backupManifestCodec, copyIndexCodec, type BackupManifest } from '@tidemark/backup';
import { imageFromEntries } from '@tidemark/controller';
import { decodeObject, orThrow } from '@tidemark/tiering';
import type { SimBucket } from '../ports/sim-bucket.ts';

type StoredPartition = BackupManifest['partitions'][number] & {
  readonly topic: string;
  /** The backup owes what was acknowledged before this time of the wall clock. */
  readonly takenMs: number;
};

export interface StoredBackup {
  /** The key of the manifest. */
  readonly key: string;
  /** The folder with all backups of its cluster. */
  readonly history: string;
  readonly takenMs: number;
  readonly partitions: readonly StoredPartition[];
  /** The keys of its states and copies. The objects of tiered topics are not among them. */
  readonly objects: readonly string[];
}

const sibling = (key: string, name: string): string => key.replace(/[^/]+$/, name);

export const manifestKeys = (bucket: SimBucket): readonly string[] =>
  bucket.keys().filter((key) => key.endsWith('/manifest'));

export function readStoredBackup(bucket: SimBucket, key: string): StoredBackup {
  const { entries, partitions, states, takenMs } = decodeObject(backupManifestCodec, bucket.get(key)!);
  const image = orThrow(imageFromEntries(entries));
  const indexKeys = partitions.map(({ copy }) => copy?.indexKey ?? '').filter((each) => each !== '');
  const chunkKeys = indexKeys.flatMap((indexKey) => {
    const bytes = bucket.get(indexKey);
    return bytes === undefined
      ? []
      : decodeObject(copyIndexCodec, bytes).map(({ name }) => sibling(indexKey, name));
  });
  return {
    key,
    history: `${key.split('/', 2).join('/')}/`,
    takenMs,
    partitions: partitions.map((each) => ({
      ...each,
      topic: image.topicById(each.topicId)!.name,
      takenMs: each.held?.takenMs ?? takenMs,
    })),
    objects: [...states.map(({ name }) => sibling(key, name)), ...indexKeys, ...chunkKeys],
  };
}

/** The moment of the oldest partition of these topics. It is that of the backup, unless one is held back. */
export const oldestMoment = ({ partitions, takenMs }: StoredBackup, topics: readonly string[]): number =>
  Math.min(takenMs, ...partitions.filter(({ topic }) => topics.includes(topic)).map((each) => each.takenMs));
