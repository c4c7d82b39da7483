// The request with which the leader of one partition looks for job IDs in the other partitions of its topic.

import { flag, integer, listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import { MAX_INT32, type TopicId } from '@tidemark/core';

const index = integer<number>(MAX_INT32, -1);
const large = integer<number>(Number.MAX_SAFE_INTEGER - 1, -1);

export const jobIdQueryCodec = struct({
  topicId: uuid<TopicId>(),
  /** The `topicVersion` in the sender's metadata. A receiver with older metadata rejects the query. */
  version: large,
  partitions: listOf(index),
  /** The partition that is about to add the IDs. -1 for a query that adds nothing. */
  claimant: index,
  /** The producer of the transaction that adds the IDs, or -1 outside a transaction. */
  producerId: large,
  producerEpoch: index,
  ids: listOf(text),
  /**
   * The subset of `ids` that are added with a revision. A revision can reuse the ID of a finished job, so the
   * response must say whether the jobs with these IDs are finished.
   */
  revisedIds: listOf(text),
});

const holderCodec = struct({
  id: text,
  revision: index,
  partition: index,
  /**
   * True if the job or its completion is not committed yet, or if the queried partition is about to add a job
   * with this ID. The sender must retry the query.
   */
  isUndecided: flag,
  /** The producer whose open transaction contains the job, or -1. */
  transactionOf: large,
  offset: large,
  isDelayed: flag,
  /**
   * Whether the job is finished. This is reliable only for `revisedIds`, and for pure lookups (`claimant` is
   * -1).
   */
  isFinished: flag,
  addedMs: large,
});
export const jobIdHoldersCodec = listOf(holderCodec);

export type JobIdQuery = CodecValue<typeof jobIdQueryCodec>;
/** A job that holds an ID. */
export type JobIdHolder = CodecValue<typeof holderCodec>;

/**
 * Returns a number that increases with every added partition and every leader change. Two brokers with the
 * same number agree on the leaders of the topic.
 */
export const topicVersion = (topic: TopicImage | undefined): number =>
  topic?.partitions.reduce((sum, { leaderEpoch }) => sum + leaderEpoch + 1, 0) ?? -1;
