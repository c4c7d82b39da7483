// The end of a transaction in two steps. First the decision: PrepareCommit or PrepareAbort, with the epoch
// that the markers in the partitions carry. When all markers are written: CompleteCommit or CompleteAbort. A
// transaction without partitions needs no markers.

import { invariant, type ProducerEpoch, type ProducerId, type ShardTime } from '@tidemark/core';
import { NO_PARTITIONS } from './transaction-partitions.ts';
import type { ProducerIdAndEpoch } from './transaction-request.ts';
import {
  isDecided,
  isIdle,
  isOpen,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  type ClientTransactionVersion,
  type Transaction,
} from './transaction.ts';

const MAX_EPOCH = 2 ** 15 - 1;

interface End {
  readonly commit: boolean;
  readonly clientVersion: ClientTransactionVersion;
  /** -1 unless the epochs are used up. */
  readonly nextProducerId: ProducerId;
}

/** Decides the outcome. With transaction version 2, the epoch rises. */
export function prepareCommitOrAbort(
  current: Transaction,
  end: End,
  { timestampMs }: ShardTime,
): Transaction {
  const { commit, clientVersion, nextProducerId } = end;
  invariant(!isDecided(current), 'the outcome of a transaction is decided once', { state: current.state });
  invariant(!commit || isOpen(current), 'only an open transaction is committed', { state: current.state });
  const epochs = clientVersion === 2 ? raised(current) : {};
  const ending: Transaction = {
    ...current,
    ...epochs,
    clientVersion,
    nextProducerId,
    state: commit ? 'PrepareCommit' : 'PrepareAbort',
    startTimestampMs: isIdle(current) ? timestampMs : current.startTimestampMs,
    updateTimestampMs: timestampMs,
  };
  return ending.partitions.size === 0 ? completeTransaction(ending, timestampMs) : ending;
}

/**
 * Aborts an open transaction for another producer or because it timed out. The epoch rises for every client,
 * which fences the producer. `isOwn`: the producer itself requested it, and may therefore repeat its request
 * with the old epoch.
 */
export function prepareCoordinatorAbort(current: Transaction, isOwn: boolean, time: ShardTime): Transaction {
  const { nextProducerId } = current;
  const next = prepareCommitOrAbort(current, { commit: false, clientVersion: 2, nextProducerId }, time);
  return isOwn ? next : { ...next, lastProducerEpoch: NO_PRODUCER_EPOCH };
}

/** The state when all markers are written. */
export function completeTransaction(ending: Transaction, timestampMs: number): Transaction {
  const { nextProducerId, producerId, state } = ending;
  invariant(isDecided(ending), 'a transaction is decided before it is complete', { producerId, state });
  const producer =
    nextProducerId === NO_PRODUCER_ID
      ? {}
      : {
          producerId: nextProducerId,
          producerEpoch: 0 as ProducerEpoch,
          previousProducerId: producerId,
          nextProducerId: NO_PRODUCER_ID,
        };
  return {
    ...ending,
    ...producer,
    state: state === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    partitions: NO_PARTITIONS,
    updateTimestampMs: timestampMs,
  };
}

/** The ID and epoch that the producer uses after this state. */
export function nextProducerIdAndEpoch({
  nextProducerId,
  producerId,
  producerEpoch,
}: Transaction): ProducerIdAndEpoch {
  return nextProducerId === NO_PRODUCER_ID
    ? { producerId, producerEpoch }
    : { producerId: nextProducerId, producerEpoch: 0 as ProducerEpoch };
}

function raised({ producerEpoch }: Transaction): Pick<Transaction, 'producerEpoch' | 'lastProducerEpoch'> {
  return {
    producerEpoch: Math.min(producerEpoch + 1, MAX_EPOCH) as ProducerEpoch,
    lastProducerEpoch: producerEpoch,
  };
}
