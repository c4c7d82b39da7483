// The keys of objects:
// `CLUSTER/TOPIC/UUID/PARTITION/KIND/VERSION-EPOCH-SEQUENCE-RANDOM`, followed by `.BASE-END` for the offsets
// of a segment. Contract: no key is written twice. VERSION is that of the first manifest that may list the
// object.

import { topicIdFromBytes, type Prng } from '@tidemark/core';

export const OBJECT_KINDS = ['manifests', 'pages', 'segments'] as const;
export type ObjectKind = (typeof OBJECT_KINDS)[number];

export interface OffsetRange {
  readonly baseOffset: number;
  /** The offset after the last one. */
  readonly endOffset: number;
}

export interface ObjectName {
  readonly version: number;
  readonly leaderEpoch: number;
  /** Counter of the objects that the leader has stored during its leadership. */
  readonly sequence: number;
  /** The offsets of the records in a segment. Undefined for manifests and pages. */
  readonly offsets?: OffsetRange | undefined;
}

const DIGITS = 10;
const NAME = /\/(\d{10,})-(\d{10,})-(\d{10,})-[\w-]+(?:\.(\d+)-(\d+))?$/;

/** Returns the folder for one kind of object of a partition. `prefix` is the key prefix of the topic. */
export const folderOf = (prefix: string, partition: number, kind: ObjectKind | 'commits'): string =>
  `${prefix}${partition}/${kind}/`;

/** Numbers in keys have a fixed width, so that keys sort by them. */
export const padded = (number: number): string => String(number).padStart(DIGITS, '0');

export const randomName = (prng: Prng): string => topicIdFromBytes(prng.bytes(16)).slice(0, 8);

/**
 * Keys of one folder sort by age. The random part separates two processes that lead in the same epoch, as
 * after a restored backup.
 */
export function objectKey(
  folder: string,
  { version, leaderEpoch, sequence, offsets }: ObjectName,
  prng: Prng,
): string {
  const name = [...[version, leaderEpoch, sequence].map(padded), randomName(prng)].join('-');
  return offsets === undefined
    ? `${folder}${name}`
    : `${folder}${name}.${offsets.baseOffset}-${offsets.endOffset}`;
}

/**
 * Parses a key made by {@link objectKey}. Returns undefined for other keys, such as those of commit markers
 * or of another program's objects.
 */
export function parseObjectKey(key: string): ObjectName | undefined {
  const match = NAME.exec(key);
  if (match === null) return undefined;
  const [, version, leaderEpoch, sequence, baseOffset, endOffset] = match;
  return {
    version: Number(version),
    leaderEpoch: Number(leaderEpoch),
    sequence: Number(sequence),
    offsets:
      endOffset === undefined ? undefined : { baseOffset: Number(baseOffset), endOffset: Number(endOffset) },
  };
}

/** The last folder of the prefix of a topic. */
export const generationId = (prefix: string): string => prefix.split('/').at(-2)!;

export const isBelow = (prefixes: readonly string[], key: string): boolean =>
  prefixes.some((prefix) => key.startsWith(prefix));

export const isClusterFolder = (name: string): boolean => /^[\w-]{1,64}$/.test(name);
