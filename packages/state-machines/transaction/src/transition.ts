// What must hold for every change of a transactional ID (Kafka's TransactionMetadata.completeTransitionTo).
// It is asserted before the change is written, because partitions and producers act on a written state, and a
// wrong one can commit a part of a transaction.

import { invariant } from '@tidemark/core';
import {
  isDecided,
  isEpochExhausted,
  isIdle,
  NO_PRODUCER_ID,
  type Transaction,
  type TransactionState,
} from './transaction.ts';

const ENDS = ['PrepareCommit', 'PrepareAbort', 'CompleteCommit', 'CompleteAbort'] as const;
const AFTER_IDLE = ['Empty', 'Ongoing', 'Prepared', 'CompleteAbort'] as const;

const nextStates: Readonly<Record<TransactionState, readonly TransactionState[]>> = {
  Empty: AFTER_IDLE,
  Ongoing: ['Ongoing', 'Prepared', ...ENDS],
  Prepared: ENDS,
  PrepareCommit: ['CompleteCommit'],
  PrepareAbort: ['CompleteAbort'],
  CompleteCommit: AFTER_IDLE,
  CompleteAbort: AFTER_IDLE,
};

/** `current` is undefined for a new transactional ID. Throws InvariantViolation. */
export function assertTransition(current: Transaction | undefined, next: Transaction): void {
  const { producerId, producerEpoch, state } = next;
  const details = { producerId, producerEpoch, from: current?.state, to: state };
  invariant(producerId >= 0 && producerEpoch >= 0, 'a transactional ID has a producer', details);
  invariant(!isIdle(next) || next.partitions.size === 0, 'an ended transaction has no partitions', details);
  if (current === undefined) {
    invariant(state === 'Empty', 'a new transactional ID has no transaction', details);
    return;
  }
  invariant(nextStates[current.state].includes(state), 'a transaction changes its state in order', details);
  invariant(
    isDecided(current) || next.partitions.size >= current.partitions.size,
    'a transaction keeps its partitions until their markers are written',
    details,
  );
  if (producerId === current.producerId) {
    invariant(producerEpoch >= current.producerEpoch, 'the epoch of a producer never decreases', details);
    return;
  }
  invariant(isIdle(next), 'the producer ID does not change during a transaction', details);
  invariant(
    isEpochExhausted(current.producerEpoch) || current.nextProducerId !== NO_PRODUCER_ID,
    'a producer ID is replaced only when its epochs are used up',
    details,
  );
}
