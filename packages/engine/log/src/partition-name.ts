// `<topic>-<partition>`, the name of a partition directory. Contract: a valid name is a single path component
// that cannot leave its parent directory, and identifies exactly one topic and partition.

import { isTopicName, MAX_INT32, type PartitionIndex, type TopicName } from '@tidemark/core';

export interface PartitionName {
  readonly topic: TopicName;
  readonly partition: PartitionIndex;
}

/** Maximum length of a file name on common file systems, in bytes. */
const MAX_NAME_BYTES = 255;

/** Returns undefined if the name is not valid for a partition directory. */
export function parsePartitionName(name: string): PartitionName | undefined {
  if (name.length > MAX_NAME_BYTES) return undefined;
  const dash = name.lastIndexOf('-');
  const topic = name.slice(0, Math.max(dash, 0));
  const digits = name.slice(dash + 1);
  if (!isTopicName(topic) || !/^(0|[1-9][0-9]{0,9})$/.test(digits)) return undefined;
  const partition = Number(digits);
  if (partition > MAX_INT32) return undefined;
  return { topic, partition: partition as PartitionIndex };
}

/** A renamed directory keeps this much of its name, so that it stays a valid file name. */
const KEPT_NAME_BYTES = 200;
const DELETED_DIRECTORY = /^(.{1,200})\.[0-9a-z]{5,}-delete$/;

/**
 * The new name of a directory, with Kafka's suffixes: `delete` if it is about to be removed, `stray` if it is
 * kept.
 */
export function renamedDirectoryName(name: string, id: string, kind: 'delete' | 'stray'): string {
  return `${name.slice(0, KEPT_NAME_BYTES)}.${id.padStart(5, '0')}-${kind}`;
}

export function isDeletedDirectoryName(name: string): boolean {
  const kept = DELETED_DIRECTORY.exec(name)?.[1];
  return kept !== undefined && (kept.length === KEPT_NAME_BYTES || parsePartitionName(kept) !== undefined);
}

/** Whether the directory of the partition `name` could have been renamed to `deletedName`. */
export function isRenamedFrom(deletedName: string, name: string): boolean {
  return DELETED_DIRECTORY.exec(deletedName)?.[1] === name.slice(0, KEPT_NAME_BYTES);
}
