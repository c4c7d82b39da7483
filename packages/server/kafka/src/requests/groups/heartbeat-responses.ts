// Responses to heartbeats of consumer groups (KIP-848) and share groups (KIP-932).

import type { ConsumerGroupHeartbeatResponse, ResponseError } from '@tidemark/messages';
import { groupByTopic, errorCode } from '../../server/handler.ts';

/** How long responses to this client can wait, and how soon its next heartbeat should come at the earliest, in ms. */
export interface HeartbeatTiming {
  readonly maxWaitMs: number;
  readonly minIntervalMs: number;
}

/**
 * The interval of the client starts when it sends the heartbeat. After that, Java's client checks again and again whether the next one is due, which
 * takes a whole core until the response arrives.
 */
const JAVA: HeartbeatTiming = { maxWaitMs: 1_400, minIntervalMs: 1_500 };
/** librdkafka abandons a heartbeat after the heartbeat interval, so the response must come well before. */
const OTHERS: HeartbeatTiming = { maxWaitMs: 1_000, minIntervalMs: 1_500 };

/** With a longer `intervalMs`, members learn of changes only with their next heartbeat, as on Kafka. */
export function heartbeatTimingFor(softwareName: string | undefined, intervalMs = 0): HeartbeatTiming {
  const { maxWaitMs, minIntervalMs } = softwareName === 'apache-kafka-java' ? JAVA : OTHERS;
  return { maxWaitMs, minIntervalMs: Math.max(minIntervalMs, intervalMs) };
}

export function heartbeatResponse(
  memberId: string,
  { error, assignment, memberEpoch = 0, heartbeatIntervalMs = 0 }: ConsumerGroupHeartbeatResponse,
  { minIntervalMs }: HeartbeatTiming,
) {
  if (error != null) return heartbeatErrorResponse(error as ResponseError);
  const topics = groupByTopic(
    assignment?.partitions ?? [],
    ({ topicId = '' }) => topicId,
    ({ partition = 0 }) => partition,
  );
  return {
    errorCode: 0,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: Math.max(minIntervalMs, heartbeatIntervalMs),
    assignment:
      assignment == null
        ? null
        : { topicPartitions: topics.map(({ topic, partitions }) => ({ topicId: topic, partitions })) },
  };
}

export const heartbeatErrorResponse = (error: ResponseError) => ({
  errorCode: errorCode(error),
  errorMessage: error.message,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
});
