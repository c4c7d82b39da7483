// Translates partition errors for Kafka's responses. The `api` package rejects a partition that cannot exist,
// such as one with a negative index, as invalid. Kafka reports it as an unknown partition, and that is the
// error which Kafka's clients handle.

import { errorTable, isTopicName } from '@tidemark/core';
import { groupByTopic, errorCode } from '../server/handler.ts';

const { INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION } = errorTable;

interface ItemError {
  readonly code?: number;
  readonly message?: string;
}

interface PartitionResult {
  readonly topic?: string;
  readonly topicId?: string;
  readonly partition?: number;
  readonly error?: ItemError | null | undefined;
}

/** The error of a partition as Kafka reports it. `isById`: the request names topics by ID. */
export function partitionError(
  { topic = '', topicId = '', partition = 0, error }: PartitionResult,
  isById = false,
): ItemError | null | undefined {
  if (error?.code !== INVALID_REQUEST.code && error?.code !== INVALID_TOPIC_EXCEPTION.code) return error;
  if (isById && topicId === '') return UNKNOWN_TOPIC_ID;
  return partition < 0 || (!isById && !isTopicName(topic)) ? UNKNOWN_TOPIC_OR_PARTITION : error;
}

export const errorFields = (error: ItemError | null | undefined) => ({
  errorCode: errorCode(error),
  errorMessage: error?.message ?? null,
});

/** Groups the results by topic. */
export const partitionErrors = (results: readonly PartitionResult[]) =>
  groupByTopic(
    results,
    ({ topic = '' }) => topic,
    ({ partition = 0, error }) => ({ partition, ...errorFields(error) }),
  );
