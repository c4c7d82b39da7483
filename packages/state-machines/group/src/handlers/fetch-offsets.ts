// FetchOffsets: the committed offsets of a group.

import type { Failure, TopicPartition } from '@tidemark/core';
import type { CommittedOffset } from '../group-record.ts';
import type { OffsetPartition } from '../group-request.ts';
import { offsetKey, parseOffsetKey } from '../offset-key.ts';
import { hasReadDeletedTopic } from '../recreated-topics.ts';

export type FetchedOffset = TopicPartition & {
  readonly committed: CommittedOffset | undefined;
  /** An open transaction may replace the offset. */
  readonly isPending: boolean;
  /**
   * The group has read a deleted topic with the same name. Without a committed offset, it starts at the
   * beginning of the partition.
   */
  readonly isRecreated: boolean;
};

export type FetchedOffsets = { readonly ok: true; readonly offsets: readonly FetchedOffset[] } | Failure;

/** Without `partitions`, returns all that have a committed or pending offset. */
export function lookUpOffsets(
  committed: ReadonlyMap<string, CommittedOffset>,
  pending: ReadonlySet<string>,
  partitions: readonly OffsetPartition[] | undefined,
): readonly FetchedOffset[] {
  const offsetAt = (
    key: string,
    { topic, partition }: TopicPartition,
    isRecreated: boolean,
  ): FetchedOffset => ({
    topic,
    partition,
    committed: committed.get(key),
    isPending: pending.has(key),
    isRecreated,
  });
  return partitions === undefined
    ? [...new Set([...committed.keys(), ...pending])].map((key) => offsetAt(key, parseOffsetKey(key), false))
    : partitions.map((each) => offsetAt(offsetKey(each), each, hasReadDeletedTopic(committed, each)));
}
