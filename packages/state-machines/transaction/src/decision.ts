// What a rule decides about a request: the next state of the transactional ID, if it changes, and the
// response.

import { failure, type Failure, type ShardTime } from '@tidemark/core';
import type { ProducerIdAndEpoch } from './transaction-request.ts';
import type { Transaction } from './transaction.ts';

export interface TransactionDecision {
  /** Undefined if the state stays as it is. */
  readonly next?: Transaction;
  readonly response:
    | { readonly ok: true; readonly preparedTimestampMs?: number }
    | ({ readonly ok: true } & ProducerIdAndEpoch)
    | Failure;
}

export interface RuleContext {
  readonly time: ShardTime;
  /** `transaction.max.timeout.ms` */
  readonly maxTimeoutMs: number;
  /** `transaction.two.phase.commit.enable` */
  readonly canPrepare: boolean;
}

/**
 * Not an error: the caller gets an unused producer ID from the controller and repeats the request with it.
 */
export const NEEDS_PRODUCER_ID = failure('CONCURRENT_TRANSACTIONS', 'a new producer ID is needed');

export const SUCCESS_DECISION: TransactionDecision = { response: { ok: true } };

export const CONCURRENT_TRANSACTIONS_DECISION: TransactionDecision = {
  response: failure('CONCURRENT_TRANSACTIONS'),
};

export const rejectWith = (...reason: Parameters<typeof failure>): TransactionDecision => ({
  response: failure(...reason),
});

/**
 * Whether the request uses the producer ID that will replace the current one once the decided transaction is
 * complete. The client already knows that ID, and may have started its next transaction.
 */
export function isNextProducer(
  { nextProducerId, state }: Transaction,
  { producerId, producerEpoch }: ProducerIdAndEpoch,
): boolean {
  const isDecided = state === 'PrepareCommit' || state === 'PrepareAbort';
  return isDecided && producerId >= 0 && nextProducerId === producerId && producerEpoch === 0;
}

export const rejectUnknownProducer = (transactionalId: string, producerId: number): TransactionDecision =>
  rejectWith(
    'INVALID_PRODUCER_ID_MAPPING',
    `producer ID ${producerId} does not belong to transactional ID ${transactionalId.slice(0, 64)}`,
  );

/**
 * Rejects a producer that was replaced and cannot continue, even if its request has the epoch just before the
 * current one.
 */
export const rejectPreviouslyFenced = ({
  producerId,
  producerEpoch,
}: ProducerIdAndEpoch): TransactionDecision =>
  rejectWith(
    'PRODUCER_FENCED',
    `producer ID ${producerId} with epoch ${producerEpoch} was replaced by another producer with the same transactional ID`,
  );

export const rejectFenced = (
  { producerEpoch }: ProducerIdAndEpoch,
  current: Transaction,
): TransactionDecision =>
  rejectWith(
    'PRODUCER_FENCED',
    `the producer has epoch ${producerEpoch}, but the current epoch is ${current.producerEpoch}: another producer uses this transactional ID, or the transaction timed out`,
  );
