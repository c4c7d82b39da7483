// The interface between the transaction coordinator and the partitions of a transaction. The coordinator
// implements `TransactionVerifier`, and writes markers with `ReplicaManager.appendMarker`.

import type { Failure, ProducerEpoch, ProducerId, TopicIdPartition, TopicName } from '@tidemark/core';

/** Ends the transaction of a producer in one partition (KIP-98). */
export interface TransactionMarker {
  readonly producerId: ProducerId;
  /**
   * With transaction version 2 the epoch that the producer uses next, so above that of its records. With
   * older versions the epoch of its records, or a higher one that fences the producer.
   */
  readonly producerEpoch: ProducerEpoch;
  /** Leader epoch of the coordinator's partition of `__transaction_state`. 0 .. 2^31 - 1. */
  readonly coordinatorEpoch: number;
  /** `transaction.version` of the transaction (KIP-890). */
  readonly transactionVersion: 0 | 1 | 2;
  readonly committed: boolean;
  /** From `encodeParticipants`. Only for a commit in a tiered partition. */
  readonly participants?: Uint8Array | undefined;
}

export interface TransactionPartition extends TopicIdPartition {
  readonly topic: TopicName;
}

export interface TransactionVerificationRequest {
  readonly transactionalId: string;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly partition: TransactionPartition;
  /**
   * True if the version of the request lets the broker add the partition to the transaction (KIP-890, Produce
   * 12 and later). False if the client must have added it before: the coordinator only verifies that, and
   * returns TRANSACTION_ABORTABLE if it did not.
   */
  readonly supportsJoin: boolean;
}

/** Called before the first batch of a transaction is appended to a partition. */
export interface TransactionVerifier {
  /**
   * Resolves when the coordinator has persisted that the partition belongs to the transaction, or with the
   * error for the producer: INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE,
   * TRANSACTION_ABORTABLE, or NOT_ENOUGH_REPLICAS if the client should try again. Must resolve within a time
   * limit, because the producer's batches wait for it. Transient errors, such as CONCURRENT_TRANSACTIONS, are
   * retried until then.
   */
  join(request: TransactionVerificationRequest): Promise<Failure | undefined>;
}

/** What the coordinator uses of the partitions on this broker. Implemented by `ReplicaManager`. */
export interface TransactionPartitions {
  /**
   * Appends a marker as the leader of the partition and waits like a producer with acks=all. Resolves with
   * undefined when it is committed. Can be repeated after every error and after a success: a repeated marker
   * changes nothing for readers.
   *
   * Errors that end the attempt: INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED. Errors to retry,
   * here or on the new leader: NOT_LEADER_OR_FOLLOWER, LEADER_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION,
   * NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR,
   * THROTTLING_QUOTA_EXCEEDED.
   *
   * For partitions of `__consumer_offsets`, the group coordinator must append the marker itself, with
   * `Partition.appendMarker`, because it is the only writer of its partitions.
   */
  appendMarker(
    partition: TransactionPartition,
    marker: TransactionMarker,
    timeoutMs: number,
  ): Promise<Failure | undefined>;
}
