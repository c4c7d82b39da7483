// A transaction's identity lets the broker distinguish a retry from a new transaction. The identity is either
// a sequence number or the set of records that the transaction consumes.

import { TidemarkError } from '@tidemark/core';
import type { TransactionSequenceOutput } from '@tidemark/messages';
import { lookUpSequence, type HistoryLookup } from './commit-history.ts';
import type { CallLimits } from '../routed-calls.ts';

/**
 * The producer ID and epoch under which one attempt writes. Every attempt gets a new epoch, which fences the
 * earlier attempts.
 */
export interface TransactionProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface TransactionIdentity {
  /**
   * The transactional ID. It is derived only from the request, so every attempt on any broker uses the same
   * ID.
   */
  readonly transactionalId: string;
  /**
   * Looks for this transaction in the commit history of its transactional ID. Throws if the history forbids
   * the transaction, for example because its sequence number is too low.
   */
  lookUp(history: Uint8Array | undefined): HistoryLookup;
  /**
   * Decides whether a transaction that was found in the commit history is a retry. Resolves with false if the
   * transaction has to be committed again.
   */
  isDuplicate(producer: TransactionProducer, limits: CallLimits): Promise<boolean>;
  /** Adds the offsets to the transaction. Rejects if the group does not accept them. */
  addOffsets(producer: TransactionProducer, limits: CallLimits): Promise<void>;
  onCommitted(): void;
}

const MAX_ID_LENGTH = 255;

/**
 * Creates the identity of a transaction that the client has numbered. `content` is the digest of its writes.
 * Throws INVALID_REQUEST for an invalid transactional ID or number.
 */
export function sequenceIdentity(
  { transactionalId, number }: TransactionSequenceOutput,
  content: Buffer,
): TransactionIdentity {
  if (transactionalId === '' || transactionalId.length > MAX_ID_LENGTH) {
    const text = `sequence.transactional_id has ${transactionalId.length} characters; it must have 1 to ${MAX_ID_LENGTH}`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  if (!Number.isSafeInteger(number) || number < 0)
    throw new TidemarkError('INVALID_REQUEST', `sequence.number is ${number}; it must be from 0 to 2^53 - 1`);
  return {
    transactionalId,
    lookUp: (history) => lookUpSequence(history, number, content),
    isDuplicate: () => Promise.resolve(true),
    addOffsets: () => Promise.resolve(),
    onCommitted: () => undefined,
  };
}
