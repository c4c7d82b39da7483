// The request with which the leader of one partition looks for job IDs in the other partitions of its topic.

import { flag, integer, listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import type { TopicId } from '@tidemark/core';

const index = integer<number>(2 ** 31 - 1, -1);
const large = integer<number>(Number.MAX_SAFE_INTEGER - 1, -1);

export const jobIdQueryCodec = struct({
  topicId: uuid<TopicId>(),
  /** `topicVersion` on the sender. */
  version: large,
  partitions: listOf(index),
  /** The partition that is about to add the IDs. -1 for a query that adds nothing. */
  claimant: index,
  /** Of the transaction that adds the IDs. -1 without one. */
  producerId: large,
  producerEpoch: index,
  ids: listOf(text),
  /** Those of `ids` that the claimant adds with a revision, for which it matters whether their holders are finished. */
  revisedIds: listOf(text),
});

const holderCodec = struct({
  id: text,
  revision: index,
  partition: index,
  /** The job or its completion is not committed yet, or its partition is about to add one. The sender has to repeat the query. */
  isUndecided: flag,
  /** The producer whose open transaction contains the job, or -1. */
  transactionOf: large,
  offset: large,
  isDelayed: flag,
  /** It is known only for `revisedIds`, and for a query that adds nothing. */
  isFinished: flag,
  addedMs: large,
});
export const jobIdHoldersCodec = listOf(holderCodec);

export type JobIdQuery = CodecValue<typeof jobIdQueryCodec>;
/** A job that holds an ID. */
export type JobIdHolder = CodecValue<typeof holderCodec>;

/** Grows with every new partition and every new leader, so two brokers with the same version agree on the leaders of the topic. */
export const topicVersion = (topic: TopicImage | undefined): number =>
  topic?.partitions.reduce((sum, { leaderEpoch }) => sum + leaderEpoch + 1, 0) ?? -1;
