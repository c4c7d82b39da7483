// A transaction that waits for the decision of the application (KIP-939), and what its producer and others
// know about it.
import type { ProducerId } from '../producer/producer-identity.ts';
import type { CommitTransactionOptions } from './transaction.ts';

/**
 * The application's decision about a prepared transaction. Return `unknown` to be asked again later, for
 * example if the database cannot be reached.
 */
export type PreparedOutcome = 'abort' | 'commit' | 'unknown';

/** A prepared transaction whose producer has not ended it. */
interface UndecidedTransaction {
  /** `PreparedTransaction.token` */
  readonly token: string;
  readonly transactionalId: string;
  /** When it was prepared, in milliseconds since the Unix epoch. */
  readonly preparedTimestampMs: number;
}

/**
 * Returns how a prepared transaction must end. Must return `abort` only if the application can no longer
 * commit its part: for example, after storing the token as aborted in a table in which it must be unique. A
 * result after more than `max.block.ms` is ignored, and the callback is called again later. It runs for up to
 * 10 transactions at the same time.
 */
export type OutcomeCallback = (
  transaction: UndecidedTransaction,
) => PreparedOutcome | Promise<PreparedOutcome>;

/**
 * A transaction whose records are stored, and which waits for the application to commit or abort it
 * (KIP-939).
 *
 * @example
 * const prepared = await producer.prepareTransaction((transaction) => transaction.send({ topic: 'orders', value: 'tea' }));
 * // Store prepared.token in the transaction of the database, and commit that first.
 * await prepared.commit();
 */
export class PreparedTransaction {
  /**
   * Identifies the transaction in the cluster, even after a restart. Store the token as part of the database
   * transaction. After a crash, its presence in the database shows that this transaction must be committed.
   */
  readonly token: string;
  readonly #end: (commit: boolean, options: CommitTransactionOptions) => Promise<void>;

  constructor(token: string, end: (commit: boolean, options: CommitTransactionOptions) => Promise<void>) {
    this.token = token;
    this.#end = end;
  }

  /**
   * Call this after the commit of the database. Rejects with `PreparedTransactionEnded` if the transaction
   * was aborted in the meantime. After REQUEST_TIMED_OUT, call it again, or leave the rest to
   * `onPreparedTransaction`.
   */
  commit(options: CommitTransactionOptions = {}): Promise<void> {
    return this.#end(true, options);
  }

  /**
   * Aborts the transaction. Call this only if the database has rolled back, not after an error that leaves
   * its outcome unknown, such as a lost connection. Rejects with `PreparedTransactionEnded` if the
   * transaction was committed in the meantime. After REQUEST_TIMED_OUT, call it again.
   */
  abort(): Promise<void> {
    return this.#end(false, {});
  }
}

/**
 * Identifies a prepared transaction. Each transaction has its own producer epoch (KIP-890), but a restored
 * cluster can reuse an epoch, so the identity includes the time of preparation.
 */
export type PreparedIdentity = ProducerId & Pick<UndecidedTransaction, 'preparedTimestampMs'>;

export const preparedTransactionToken = (
  transactionalId: string,
  { producerId, producerEpoch, preparedTimestampMs }: PreparedIdentity,
): string => `${producerId}:${producerEpoch}:${preparedTimestampMs}:${transactionalId}`;
