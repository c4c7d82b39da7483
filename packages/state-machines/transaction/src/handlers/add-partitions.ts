// Adds partitions to a transaction, which begins with the first one. Older clients send AddPartitionsToTxn
// and AddOffsetsToTxn. For clients since Kafka 4.0, the broker adds a partition before it appends the first
// records (KIP-890).

import { type Failure, failure, type ProducerId, type ShardTime } from '@tidemark/core';
import {
  CONCURRENT_TRANSACTIONS_DECISION,
  SUCCESS_DECISION,
  rejectFenced,
  isNextProducer,
  NEEDS_PRODUCER_ID,
  rejectWith,
  rejectUnknownProducer,
  type TransactionDecision,
  type RuleContext,
} from '../decision.ts';
import { hasPartition, withPartitions } from '../transaction-partitions.ts';
import type { AddPartitionsRequest, VerifyPartitionsRequest } from '../transaction-request.ts';
import { isEpochExhausted, isDecided, type Transaction } from '../transaction.ts';

export function addPartitions(
  current: Transaction | undefined,
  request: AddPartitionsRequest,
  { time }: RuleContext,
): TransactionDecision {
  const rejected = checkProducer(current, request);
  if (current === undefined || rejected !== undefined) return rejected!;
  const isOngoing = current.state === 'Ongoing';
  if (isOngoing && request.partitions.every((each) => hasPartition(current.partitions, each)))
    return SUCCESS_DECISION;
  const open = isOngoing ? current : beginTransaction(current, request.newProducerId, time);
  if (open === undefined) return { response: NEEDS_PRODUCER_ID };
  const next: Transaction = {
    ...open,
    partitions: withPartitions(current.partitions, request.partitions),
    updateTimestampMs: time.timestampMs,
    clientVersion: request.clientVersion,
  };
  return { next, response: { ok: true } };
}

/** A new transaction. Undefined if it needs another producer ID. */
export function beginTransaction(
  current: Transaction,
  newProducerId: ProducerId | undefined,
  { timestampMs }: ShardTime,
): Transaction | undefined {
  const next: Transaction = { ...current, state: 'Ongoing', startTimestampMs: timestampMs };
  if (!isEpochExhausted(current.producerEpoch)) return next;
  // The coordinator may have to abort this transaction, which takes the last epoch. It then needs the next
  // producer ID at once.
  return newProducerId === undefined ? undefined : { ...next, nextProducerId: newProducerId };
}

export function verifyPartitions(
  current: Transaction | undefined,
  request: VerifyPartitionsRequest,
): TransactionDecision {
  const rejected = checkProducer(current, request);
  if (current === undefined || rejected !== undefined) return rejected!;
  const missing = request.partitions.find((each) => !hasPartition(current.partitions, each));
  return missing === undefined ? SUCCESS_DECISION : { response: notAdded(missing) };
}

function checkProducer(
  current: Transaction | undefined,
  request: AddPartitionsRequest | VerifyPartitionsRequest,
): TransactionDecision | undefined {
  const { producerId, producerEpoch, transactionalId } = request;
  if (current === undefined) return rejectUnknownProducer(transactionalId, producerId);
  if (isNextProducer(current, request)) return CONCURRENT_TRANSACTIONS_DECISION;
  if (producerId !== current.producerId) return rejectUnknownProducer(transactionalId, producerId);
  if (producerEpoch !== current.producerEpoch) return rejectFenced(request, current);
  if (current.state === 'Prepared') {
    return rejectWith(
      'INVALID_TXN_STATE',
      'the transaction is prepared and accepts no more partitions: commit or abort it',
    );
  }
  return isDecided(current) ? CONCURRENT_TRANSACTIONS_DECISION : undefined;
}

const notAdded = ({ topic, partition }: { topic: string; partition: number }): Failure =>
  failure(
    'TRANSACTION_ABORTABLE',
    `${topic}-${partition} is not part of the open transaction: abort it and start again`,
  );
