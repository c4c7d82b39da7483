// Brokers, topics and partitions as the client knows them.
import { MAX_INT32, TidemarkError } from '@tidemark/core';

export interface BrokerInfo {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string;
  readonly fenced: boolean;
}

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface PartitionInfo {
  readonly partition: number;
  /** -1 if there is no leader. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSyncReplicas: readonly number[];
}

/** The leader of a partition. */
export interface Leader {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
}

export interface TopicInfo {
  readonly name: string;
  readonly id: string;
  /** Indexed by partition number, without gaps. */
  readonly partitions: readonly PartitionInfo[];
  /** Internal topics are not matched by patterns. */
  readonly internal: boolean;
}

/** Partition numbers are int32 on the wire. */
const MAX_PARTITION = MAX_INT32;

/** Throws INVALID_PARTITIONS if the number is outside of 0 to 2^31 - 1. */
export function checkPartitionNumber(topic: string, partition: number): void {
  if (Number.isInteger(partition) && partition >= 0 && partition <= MAX_PARTITION) return;
  const text = `topic "${topic}" has no partition ${partition}: partition numbers must be from 0 to ${MAX_PARTITION}`;
  throw new TidemarkError('INVALID_PARTITIONS', text);
}
