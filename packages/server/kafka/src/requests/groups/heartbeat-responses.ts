// Responses to heartbeats of consumer groups (KIP-848) and share groups (KIP-932).

import type { ConsumerGroupHeartbeatResponse, ResponseError } from '@tidemark/messages';
import { groupByTopic, errorCode } from '../../server/handler.ts';

/**
 * How long the broker may hold a heartbeat response while it waits for a new assignment, and the shortest
 * heartbeat interval that it gives to the client. Both are in ms.
 */
export interface HeartbeatTiming {
  readonly maxWaitMs: number;
  readonly minIntervalMs: number;
}

/**
 * The Java client must get its response within the heartbeat interval, which starts when it sends the
 * heartbeat. Once the interval has passed, the client busy-polls for its next heartbeat and uses a whole core
 * until the response arrives.
 */
const JAVA: HeartbeatTiming = { maxWaitMs: 1_400, minIntervalMs: 1_500 };
/** librdkafka abandons a heartbeat after the heartbeat interval, so the response must come well before. */
const OTHERS: HeartbeatTiming = { maxWaitMs: 1_000, minIntervalMs: 1_500 };

/**
 * Returns the timing for a client library. If the configured `intervalMs` is longer than the library's
 * minimum, members learn of changes only with their next heartbeat, as on Kafka.
 */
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
