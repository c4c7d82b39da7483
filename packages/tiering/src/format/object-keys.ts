// The keys of objects: `CLUSTER/TOPIC/UUID/PARTITION/KIND/VERSION-EPOCH-SEQUENCE-RANDOM`.
// Contract: no key is written twice. VERSION is that of the first manifest that may list the object.

import { topicIdFromBytes, type Prng } from '@tidemark/core';

export const OBJECT_KINDS = ['manifests', 'pages', 'segments'] as const;
export type ObjectKind = (typeof OBJECT_KINDS)[number];

export interface ObjectName {
  readonly version: number;
  readonly leaderEpoch: number;
  /** Counts the objects of a leadership. */
  readonly sequence: number;
}

const DIGITS = 10;
const NAME = /\/(\d{10,})-(\d{10,})-(\d{10,})-[\w-]+$/;

/** `prefix` is that of the topic. */
export const folderOf = (prefix: string, partition: number, kind: ObjectKind): string =>
  `${prefix}${partition}/${kind}/`;

/** Keys of one folder sort by age. The random part separates two processes that lead in the same epoch, as after a restored backup. */
export function objectKey(
  folder: string,
  { version, leaderEpoch, sequence }: ObjectName,
  prng: Prng,
): string {
  const numbers = [version, leaderEpoch, sequence].map((each) => String(each).padStart(DIGITS, '0'));
  return `${folder}${numbers.join('-')}-${topicIdFromBytes(prng.bytes(16)).slice(0, 8)}`;
}

/** Undefined for an object of another program. */
export function parseObjectKey(key: string): ObjectName | undefined {
  const match = NAME.exec(key);
  return match === null
    ? undefined
    : { version: Number(match[1]), leaderEpoch: Number(match[2]), sequence: Number(match[3]) };
}

export const isBelow = (prefixes: readonly string[], key: string): boolean =>
  prefixes.some((prefix) => key.startsWith(prefix));

export const isClusterFolder = (name: string): boolean => /^[\w-]{1,64}$/.test(name);
