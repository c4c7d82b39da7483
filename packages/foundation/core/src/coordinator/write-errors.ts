// The errors that clients of a coordinator get for a failed write, as in Kafka: find the coordinator again,
// or give up.

import { failure, type ErrorName, type Failure } from '../errors.ts';
import type { ShardReply } from './shard.ts';

const clientErrors: Partial<Record<ErrorName, ErrorName>> = {
  UNKNOWN_TOPIC_OR_PARTITION: 'COORDINATOR_NOT_AVAILABLE',
  NOT_ENOUGH_REPLICAS: 'COORDINATOR_NOT_AVAILABLE',
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 'COORDINATOR_NOT_AVAILABLE',
  REQUEST_TIMED_OUT: 'COORDINATOR_NOT_AVAILABLE',
  COORDINATOR_NOT_AVAILABLE: 'COORDINATOR_NOT_AVAILABLE',
  // The log is being truncated, is full or has too many pending writes.
  THROTTLING_QUOTA_EXCEEDED: 'COORDINATOR_NOT_AVAILABLE',
  REPLICA_NOT_AVAILABLE: 'COORDINATOR_NOT_AVAILABLE',
  LEADER_NOT_AVAILABLE: 'COORDINATOR_NOT_AVAILABLE',
  NOT_LEADER_OR_FOLLOWER: 'NOT_COORDINATOR',
  KAFKA_STORAGE_ERROR: 'NOT_COORDINATOR',
  FENCED_LEADER_EPOCH: 'NOT_COORDINATOR',
  NOT_COORDINATOR: 'NOT_COORDINATOR',
};

export function coordinatorFailure(error: ErrorName, message?: string): Failure {
  return failure(clientErrors[error] ?? 'UNKNOWN_SERVER_ERROR', message);
}

/**
 * The replies of an output whose records were not committed. Replies that were failures anyway stay as they
 * are.
 */
export function failedReplies(replies: readonly ShardReply[], failed: Failure): readonly ShardReply[] {
  return replies.map((reply) => (reply.response.ok ? { ...reply, response: failed } : reply));
}
