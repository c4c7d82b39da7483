// EndTxn: decides to commit or abort. Since version 5 of the request, every transaction raises the epoch, so
// the epoch of a request shows whether it repeats an earlier one (KIP-890). Before, only the state does.

import type { ProducerId, ShardTime } from '@tidemark/core';
import {
  CONCURRENT_TRANSACTIONS_DECISION,
  SUCCESS_DECISION,
  rejectFenced,
  rejectPreviouslyFenced,
  isNextProducer,
  NEEDS_PRODUCER_ID,
  rejectWith,
  rejectUnknownProducer,
  type TransactionDecision,
  type RuleContext,
} from '../decision.ts';
import { completeTransaction, prepareCommitOrAbort, nextProducerIdAndEpoch } from '../outcome.ts';
import type { EndTransactionRequest, MarkersWrittenRequest } from '../transaction-request.ts';
import { isDecided, isEpochExhausted, isOpen, NO_PRODUCER_ID, type Transaction } from '../transaction.ts';

/** The commit metadata is kept small because every later record of the transactional ID repeats it. */
const MAX_COMMIT_METADATA_BYTES = 512;

export function endTransaction(
  current: Transaction | undefined,
  request: EndTransactionRequest,
  { time }: RuleContext,
): TransactionDecision {
  const rejected = checkProducer(current, request);
  if (current === undefined || rejected !== undefined) return rejected!;
  const isRepeated = isEndTxnRetry(request, current);
  if (isOpen(current)) return isRepeated ? rejectFenced(request, current) : end(current, request, time);
  if (request.clientVersion < 2) return endedBefore(current, request);
  if (isRepeated)
    return current.state === 'Empty' ? rejectFenced(request, current) : endedBefore(current, request);
  if (isDecided(current)) return CONCURRENT_TRANSACTIONS_DECISION;
  // The client aborts a transaction without records. Kafka raises the epoch here, too.
  return request.commit ? invalidState(current, request) : end(current, request, time);
}

type EndingProducer = Pick<
  EndTransactionRequest,
  'clientVersion' | 'producerEpoch' | 'producerId' | 'transactionalId'
>;

/**
 * Returns the rejection for a request with the wrong producer ID or epoch. Returns undefined if the request
 * has the current epoch, or is a retry with the previous epoch.
 */
export function checkProducer(
  current: Transaction | undefined,
  request: EndingProducer,
): TransactionDecision | undefined {
  const { transactionalId, producerId, producerEpoch } = request;
  if (current === undefined) return rejectUnknownProducer(transactionalId, producerId);
  // The producer's next transaction can only begin when the current transaction is complete.
  if (isNextProducer(current, request)) return CONCURRENT_TRANSACTIONS_DECISION;
  if (isEndTxnRetry(request, current)) return undefined;
  if (producerId >= 0 && producerId === current.previousProducerId) return rejectPreviouslyFenced(request);
  if (producerId !== current.producerId) return rejectUnknownProducer(transactionalId, producerId);
  return producerEpoch === current.producerEpoch ? undefined : rejectFenced(request, current);
}

/**
 * Whether the request has the epoch before the current one, because its response was lost or the transaction
 * timed out in the meantime. Returns false if another producer raised the epoch. The requesting producer is
 * then fenced, and must not learn the new epoch, with which it would start transactions again.
 */
export function isEndTxnRetry(request: EndingProducer, current: Transaction): boolean {
  const { producerId, producerEpoch, clientVersion } = request;
  if (clientVersion < 2 || current.clientVersion < 2) return false;
  if (producerEpoch < 0 || producerEpoch !== current.lastProducerEpoch) return false;
  return producerId === current.producerId
    ? producerEpoch < current.producerEpoch
    : producerId === current.previousProducerId &&
        (isEpochExhausted(producerEpoch) || current.producerEpoch === 0);
}

function end(current: Transaction, request: EndTransactionRequest, time: ShardTime): TransactionDecision {
  const { commit, clientVersion, commitMetadata } = request;
  if (commitMetadata !== undefined && commitMetadata.length > MAX_COMMIT_METADATA_BYTES) {
    const message = `commit_metadata has ${commitMetadata.length} bytes, above the limit of ${MAX_COMMIT_METADATA_BYTES}`;
    return rejectWith('INVALID_REQUEST', message);
  }
  const nextProducerId = nextId(current, request);
  if (nextProducerId === undefined) return { response: NEEDS_PRODUCER_ID };
  const decided = prepareCommitOrAbort(current, { commit, clientVersion, nextProducerId }, time);
  const next = commit && commitMetadata !== undefined ? { ...decided, commitMetadata } : decided;
  return { next, response: { ok: true, ...nextProducerIdAndEpoch(next) } };
}

function nextId(
  { producerEpoch, nextProducerId }: Transaction,
  { clientVersion, newProducerId }: EndTransactionRequest,
): ProducerId | undefined {
  if (clientVersion < 2) return NO_PRODUCER_ID;
  return nextProducerId === NO_PRODUCER_ID && isEpochExhausted(producerEpoch)
    ? newProducerId
    : nextProducerId;
}

/** The response to a request for a transaction whose outcome is already decided. */
function endedBefore(current: Transaction, request: EndTransactionRequest): TransactionDecision {
  const { state } = current;
  const isSameOutcome = request.commit
    ? state === 'PrepareCommit' || state === 'CompleteCommit'
    : state === 'PrepareAbort' || state === 'CompleteAbort';
  if (!isSameOutcome) return invalidState(current, request);
  return isDecided(current)
    ? CONCURRENT_TRANSACTIONS_DECISION
    : { response: { ok: true, ...nextProducerIdAndEpoch(current) } };
}

const invalidState = ({ state }: Transaction, { commit }: EndTransactionRequest): TransactionDecision =>
  rejectWith(
    'INVALID_TXN_STATE',
    `a transaction in state ${state} cannot be ${commit ? 'committed' : 'aborted'}`,
  );

/**
 * Completes a decided transaction after its commit or abort markers were written to all of its partitions.
 */
export function onMarkersWritten(
  current: Transaction | undefined,
  { producerId, producerEpoch }: MarkersWrittenRequest,
  { time }: RuleContext,
): TransactionDecision {
  const matches =
    current !== undefined &&
    isDecided(current) &&
    current.producerId === producerId &&
    current.producerEpoch === producerEpoch;
  return matches
    ? { ...SUCCESS_DECISION, next: completeTransaction(current, time.timestampMs) }
    : SUCCESS_DECISION;
}
