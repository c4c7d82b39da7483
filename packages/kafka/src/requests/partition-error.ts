// `api` rejects a partition that cannot exist as invalid, for example one with a negative index. For Kafka it is unknown like any other, and
// that is the error which its clients handle.

import { errorTable, isTopicName } from '@tidemark/core';

const { INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } = errorTable;

interface ErrorCode {
  readonly code?: number;
}

interface PartitionResult {
  readonly topic?: string;
  readonly topicId?: string;
  readonly partition?: number;
  readonly error?: ErrorCode | null | undefined;
}

/** The error of a partition as Kafka reports it. `isById`: the request names topics by ID. */
export function partitionError(
  { topic = '', topicId = '', partition = 0, error }: PartitionResult,
  isById = false,
): ErrorCode | null | undefined {
  if (error?.code !== INVALID_REQUEST.code && error?.code !== INVALID_TOPIC_EXCEPTION.code) return error;
  if (isById && topicId === '') return UNKNOWN_TOPIC_ID;
  return partition < 0 || (!isById && !isTopicName(topic)) ? UNKNOWN_TOPIC_OR_PARTITION : error;
}
