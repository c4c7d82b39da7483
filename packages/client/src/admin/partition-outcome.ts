// The result of a request for one of its partitions.

import type { TidemarkError } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';

export interface PartitionOutcome extends TopicPartition {
  readonly error?: TidemarkError | undefined;
}

export function partitionOutcome(result: {
  readonly topic: string;
  readonly partition: number;
  readonly error: Parameters<typeof errorFromDetail>[0];
}): PartitionOutcome {
  return { topic: result.topic, partition: result.partition, error: errorFromDetail(result.error) };
}
