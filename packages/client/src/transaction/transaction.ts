// An open transaction, as passed to the callback of `Producer.transaction`.
import { TidemarkError } from '@tidemark/core';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import type { ProducerRecord } from '../producer/producer-record.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { GroupMetadata, OffsetSource } from './group-metadata.ts';

export interface CommitTransactionOptions {
  /**
   * Also waits until consumers with `isolation.level=read_committed` can read the records, and rejects with
   * `TransactionNotVisible` if that takes longer than `max.block.ms`. Without this option, the records may
   * become visible some milliseconds after the commit resolves. Default: false.
   */
  readonly waitUntilVisible?: boolean | undefined;
}

/** The producer's methods that a transaction uses. */
export interface TransactionOwner<K, V> {
  send(record: ProducerRecord<K, V>): Promise<Receipt>;
  sendOffsetsToTransaction(
    consumer: OffsetSource | GroupMetadata,
    offsets?: readonly OffsetToCommit[],
  ): Promise<void>;
}

/**
 * An open transaction, as passed to the callback of `Producer.transaction`. Its methods reject with
 * INVALID_TXN_STATE after the callback has finished.
 *
 * @example
 * await producer.transaction(async (transaction) => {
 *   await transaction.send({ topic: 'invoices', value: 'invoice 7' });
 *   await transaction.sendOffsets(consumer);
 * });
 */
export class Transaction<K, V> {
  readonly #owner: TransactionOwner<K, V>;
  #hasEnded = false;

  constructor(owner: TransactionOwner<K, V>) {
    this.#owner = owner;
  }

  /**
   * Sends a record. There is no need to await it: the transaction is committed only after all of its records
   * are stored. Rejects like `Producer.send`, and with TRANSACTION_ABORTABLE if another record has failed.
   */
  send(record: ProducerRecord<K, V>): Promise<Receipt> {
    return this.#hasEnded ? late() : this.#owner.send(record);
  }

  /**
   * Commits the positions of a consumer together with the records. Without `offsets`, these are the positions
   * after all records that the consumer has returned. Rejects with `CommitFailed` if the group has reassigned
   * a partition whose records are being processed.
   */
  sendOffsets(consumer: OffsetSource | GroupMetadata, offsets?: readonly OffsetToCommit[]): Promise<void> {
    return this.#hasEnded ? late() : this.#owner.sendOffsetsToTransaction(consumer, offsets);
  }

  /** Rejects later calls, which would otherwise belong to the next transaction. */
  end(): void {
    this.#hasEnded = true;
  }
}

function late(): Promise<never> {
  const text =
    'the transaction has ended; await everything that uses it inside the callback of transaction()';
  return Promise.reject(new TidemarkError('INVALID_TXN_STATE', text));
}
