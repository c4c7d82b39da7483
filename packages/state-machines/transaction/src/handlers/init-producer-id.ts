// InitProducerId with a transactional ID (KIP-98, KIP-360): fences earlier producers of the ID and aborts
// their open transaction.

import { failure, type ProducerEpoch } from '@tidemark/core';
import {
  CONCURRENT_TRANSACTIONS_DECISION,
  rejectPreviouslyFenced,
  NEEDS_PRODUCER_ID,
  rejectWith,
  type TransactionDecision,
  type RuleContext,
} from '../decision.ts';
import { prepareCoordinatorAbort } from '../outcome.ts';
import { NO_PARTITIONS } from '../transaction-partitions.ts';
import type { InitProducerIdRequest, ProducerIdAndEpoch } from '../transaction-request.ts';
import {
  isDecided,
  isEpochExhausted,
  isOpen,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  type Transaction,
} from '../transaction.ts';

type KeptKeys = 'clientVersion' | 'lastProducerEpoch' | 'previousProducerId' | 'producerEpoch' | 'producerId';

export function initProducerId(
  current: Transaction | undefined,
  request: InitProducerIdRequest,
  { time, maxTimeoutMs }: RuleContext,
): TransactionDecision {
  const { timeoutMs, sessionTimeoutMs, expected, keepPrepared } = request;
  if (!(timeoutMs > 0 && timeoutMs <= maxTimeoutMs)) {
    const message = `transaction.timeout.ms is ${timeoutMs}; it must be from 1 to ${maxTimeoutMs} (transaction.max.timeout.ms of the broker)`;
    return rejectWith('INVALID_TRANSACTION_TIMEOUT', message);
  }
  if (sessionTimeoutMs !== undefined && !(sessionTimeoutMs > 0 && sessionTimeoutMs <= timeoutMs)) {
    const message = `session_timeout_ms is ${sessionTimeoutMs}; it must be from 1 to ${timeoutMs} (transaction_timeout_ms)`;
    return rejectWith('INVALID_TRANSACTION_TIMEOUT', message);
  }
  if (current === undefined) return withNewId(undefined, request, time.timestampMs);
  if (expected !== undefined && !isCurrentOrRepeated(expected, current))
    return rejectPreviouslyFenced(expected);
  if (isDecided(current)) return CONCURRENT_TRANSACTIONS_DECISION;
  if (isOpen(current)) {
    if (expected !== undefined && expected.producerEpoch !== current.producerEpoch) {
      return rejectPreviouslyFenced(expected);
    }
    if (current.state === 'Prepared' && keepPrepared === true) return keptPrepared(current);
    // Abort the open transaction. The client retries until the markers are written. The successful retry
    // raises the epoch once more, unless the request comes from the transaction's own producer (`expected` is
    // set).
    return {
      next: prepareCoordinatorAbort(current, expected !== undefined, time),
      response: failure(
        'CONCURRENT_TRANSACTIONS',
        'the open transaction of this transactional ID is being aborted',
      ),
    };
  }
  const isRepeated = expected !== undefined && expected.producerEpoch !== current.producerEpoch;
  if (isRepeated && expected.producerEpoch !== current.lastProducerEpoch)
    return rejectPreviouslyFenced(expected);
  if (!isRepeated && isEpochExhausted(current.producerEpoch)) {
    return withNewId(current, request, time.timestampMs);
  }
  const kept = { ...current };
  // Drop the session timeout of the previous producer, because a session belongs to one producer.
  delete kept.sessionTimeoutMs;
  return onResponse({
    ...kept,
    ...idle(request, time.timestampMs),
    ...(isRepeated
      ? {}
      : {
          producerEpoch: (current.producerEpoch + 1) as ProducerEpoch,
          lastProducerEpoch: expected === undefined ? NO_PRODUCER_EPOCH : current.producerEpoch,
        }),
  });
}

/** A repeated request may carry the ID that was replaced because its epochs were used up. */
function isCurrentOrRepeated(
  { producerId, producerEpoch }: ProducerIdAndEpoch,
  current: Transaction,
): boolean {
  return (
    producerId === current.producerId ||
    (producerId === current.previousProducerId && isEpochExhausted(producerEpoch))
  );
}

function withNewId(
  current: Transaction | undefined,
  request: InitProducerIdRequest,
  timestampMs: number,
): TransactionDecision {
  const { newProducerId, expected } = request;
  if (newProducerId === undefined) return { response: NEEDS_PRODUCER_ID };
  return onResponse({
    producerId: newProducerId,
    producerEpoch: 0 as ProducerEpoch,
    lastProducerEpoch:
      current === undefined || expected === undefined ? NO_PRODUCER_EPOCH : current.producerEpoch,
    previousProducerId: current?.producerId ?? NO_PRODUCER_ID,
    clientVersion: current?.clientVersion ?? 0,
    ...(current?.commitMetadata && { commitMetadata: current.commitMetadata }),
    ...idle(request, timestampMs),
  });
}

function idle(
  { timeoutMs, sessionTimeoutMs }: InitProducerIdRequest,
  updateTimestampMs: number,
): Omit<Transaction, KeptKeys> {
  const state = 'Empty';
  const nextProducerId = NO_PRODUCER_ID;
  return {
    state,
    partitions: NO_PARTITIONS,
    nextProducerId,
    timeoutMs,
    ...(sessionTimeoutMs !== undefined && { sessionTimeoutMs }),
    startTimestampMs: -1,
    updateTimestampMs,
  };
}

function onResponse(next: Transaction): TransactionDecision {
  const { producerId, producerEpoch, commitMetadata } = next;
  return {
    next,
    response: { ok: true, producerId, producerEpoch, ...(commitMetadata && { commitMetadata }) },
  };
}

const keptPrepared = ({ producerId, producerEpoch }: Transaction): TransactionDecision =>
  rejectWith(
    'INVALID_TXN_STATE',
    `the transaction of producer ID ${producerId} with epoch ${producerEpoch} is prepared: commit or abort it first`,
  );
