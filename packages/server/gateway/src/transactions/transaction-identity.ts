// What tells the retry of a transaction from a new one: a sequence number, or the records that it consumes.

import { TidemarkError } from '@tidemark/core';
import type { TransactionSequenceOutput } from '@tidemark/messages';
import { lookUpSequence, type HistoryLookup } from './commit-history.ts';
import type { CallLimits } from './routed-calls.ts';

/** Only one attempt ever has this epoch. */
export interface TransactionProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface TransactionIdentity {
  /** It is the same for all attempts, on any broker. */
  readonly transactionalId: string;
  /** Throws if the history rules out the transaction. */
  lookUp(history: Uint8Array | undefined): HistoryLookup;
  /** Called for a transaction that is in the history. False means that it must be committed once more. */
  isDuplicate(producer: TransactionProducer, limits: CallLimits): Promise<boolean>;
  /** Adds the offsets to the transaction. Rejects if the group does not accept them. */
  addOffsets(producer: TransactionProducer, limits: CallLimits): Promise<void>;
  onCommitted(): void;
}

const MAX_ID_LENGTH = 255;

/** `content` is the digest of the writes. Throws INVALID_REQUEST. */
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
