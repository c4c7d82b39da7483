// The state of a transactional ID: its producer, and its current or last transaction. One record of
// `__transaction_state` holds all of it.

import {
  type Brand,
  type ProducerEpoch,
  type ProducerId,
  type TimestampMs,
  byteArrayBytes,
  stringBytes,
} from '@tidemark/core';
import type { TransactionPartitions } from './transaction-partitions.ts';

/** `transactional.id` of a producer. */
export type TransactionalId = Brand<string, 'TransactionalId'>;

/** The states of a transaction, with Kafka's names. The index of a state is its code in the log. */
export const transactionStates = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const;

/**
 * Prepared: the application decides about the commit in another system, such as a database, and the timeout
 * does not apply any more. In the log and for Kafka's clients, such a transaction is Ongoing.
 */
export type TransactionState = (typeof transactionStates)[number] | 'Prepared';

/**
 * How the client uses epochs, from the versions of its requests. 2: every transaction raises the epoch
 * (KIP-890). 0: only InitProducerId does (KIP-98).
 */
export type ClientTransactionVersion = 0 | 2;

export const NO_PRODUCER_ID = -1 as ProducerId;
export const NO_PRODUCER_EPOCH = -1 as ProducerEpoch;
/**
 * The last epoch that producers use. The one above is left for the coordinator, which fences a producer with
 * it.
 */
const LAST_PRODUCER_EPOCH = 2 ** 15 - 2;

export interface Transaction {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /**
   * The epoch before the last increase, with which the producer may repeat its request. -1 if it must not.
   */
  readonly lastProducerEpoch: ProducerEpoch;
  /** The producer ID before the current one; -1 if there was none. */
  readonly previousProducerId: ProducerId;
  /**
   * Replaces the producer ID when the transaction ends, because its epochs are used up or it was restored
   * from a backup. -1 if not needed.
   */
  readonly nextProducerId: ProducerId;
  /** `transaction.timeout.ms` of the producer. */
  readonly timeoutMs: number;
  /**
   * Set if the ID belongs to one process. No successor would fence that process after a crash, so its open
   * transaction is aborted after this time without a heartbeat.
   */
  readonly sessionTimeoutMs?: number;
  readonly state: TransactionState;
  /** Partitions with records of the transaction. Empty unless it is open or being completed. */
  readonly partitions: TransactionPartitions;
  /** -1 if there was no transaction yet. */
  readonly startTimestampMs: TimestampMs;
  /** In state Prepared, the time at which the transaction was prepared. */
  readonly updateTimestampMs: TimestampMs;
  readonly clientVersion: ClientTransactionVersion;
  /**
   * What a producer has stored with the last commit that had metadata. It tells the next producer what was
   * committed.
   */
  readonly commitMetadata?: Uint8Array;
}

/** The outcome is decided but not yet written to all partitions. */
export const isDecided = ({ state }: Transaction): boolean =>
  state === 'PrepareCommit' || state === 'PrepareAbort';

/** The outcome is not decided yet. */
export const isOpen = ({ state }: Transaction): boolean => state === 'Ongoing' || state === 'Prepared';

/** There is no unfinished transaction. */
export const isIdle = (transaction: Transaction): boolean => !isOpen(transaction) && !isDecided(transaction);

export const isEpochExhausted = (epoch: number): boolean => epoch >= LAST_PRODUCER_EPOCH;

/** The price of a transactional ID in bytes of heap, including the deadlines of its open transaction. */
export function transactionBytes({ partitions, commitMetadata }: Transaction): number {
  let bytes = 640 + byteArrayBytes(commitMetadata);
  for (const [topic, indexes] of partitions) bytes += 256 + stringBytes(topic) + 40 * indexes.size;
  return bytes;
}
