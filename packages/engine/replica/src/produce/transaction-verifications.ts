// Lets partitions join transactions before the first batch is appended (KIP-890). Contract: batches of a
// producer that arrive while its partition joins share the outcome and are appended in the order of their
// arrival. Their bytes stay reserved in the request memory. Batches of open transactions do not wait.

import { failure, partitionName, type Failure, type ProducerEpoch, type ProducerId } from '@tidemark/core';
import type { ValidatedBatch } from '@tidemark/record';
import type { Partition } from '../partition.ts';
import type { TransactionVerifier, TransactionMarker } from './transactions.ts';

const OVERTAKEN = failure('INVALID_TXN_STATE', 'the transaction ended before the batch was appended');

/** The fields of a produce request that concern its transaction. */
export interface ProducingTransaction {
  readonly transactionalId: string | undefined;
  /** See `TransactionVerificationRequest`. */
  readonly supportsJoin: boolean;
}

/** Call this in the turn of the append. Returns why the batch must be rejected. */
export type VerificationGuard = () => Failure | undefined;

interface Join {
  readonly partition: Partition;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /** The producer's transaction has ended while the join was in progress. */
  isEnded: boolean;
}

export class TransactionVerifications {
  readonly #joining = new Map<string, { readonly join: Join; readonly joined: Promise<VerificationGuard> }>();

  /**
   * Returns undefined if the batches can be appended now. Otherwise the outcome of the join, after which the
   * caller checks leadership again.
   */
  admit(
    partition: Partition,
    batches: readonly ValidatedBatch[],
    producing: ProducingTransaction,
    verifier: TransactionVerifier,
  ): Failure | Promise<VerificationGuard> | undefined {
    const first = batches[0]!;
    const { producerId, producerEpoch } = first;
    const isOne = batches.every(
      (batch) =>
        batch.isTransactional && batch.producerId === producerId && batch.producerEpoch === producerEpoch,
    );
    if (!isOne) return failure('INVALID_RECORD', 'the batches of a request belong to several transactions');
    const { transactionalId } = producing;
    if (transactionalId === undefined) {
      const message = 'a transactional batch needs the transactional ID of its producer';
      return failure('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message);
    }
    // The key includes the leader epoch. A join is valid for only one leadership, because `ending` is not
    // called for markers that other leaders append.
    const key = `${partition.topicId}-${partition.index} ${partition.leaderEpoch} ${producerId} ${producerEpoch}`;
    const joining = this.#joining.get(key);
    if (joining !== undefined) return joining.joined;
    if (!partition.log.producers.beginsTransaction(first)) return undefined;
    const gap = producing.supportsJoin ? this.#gap(partition, first) : undefined;
    if (gap !== undefined) return gap;
    const join = { partition, producerId, producerEpoch, isEnded: false };
    const { topic, topicId, index } = partition;
    const request = {
      ...producing,
      transactionalId,
      producerId,
      producerEpoch,
      partition: { topic, topicId, partition: index },
    };
    const joined = verifier.join(request).then(
      (failed): VerificationGuard =>
        () =>
          failed ?? (join.isEnded ? OVERTAKEN : undefined),
    );
    this.#joining.set(key, { join, joined });
    // Removing the entry now keeps the order, because the waiting batches are appended in the same event loop
    // turn, before any later request.
    const done = (): boolean => this.#joining.delete(key);
    joined.then(done, done);
    return joined;
  }

  /**
   * Invalidates the producer's joins in progress. Call this before a marker is appended. It prevents this
   * race:
   * 1. The coordinator confirms a join, and its response is delayed.
   * 2. The coordinator ends the transaction, and the marker is appended.
   * 3. The response arrives, and the waiting batch is appended.
   *
   * That batch would begin a transaction that no marker ends.
   */
  ending(partition: Partition, { producerId, producerEpoch, transactionVersion }: TransactionMarker): void {
    // With transaction version 2, the producer may already use the marker's epoch for its next transaction.
    const lastEpoch = transactionVersion === 2 ? producerEpoch - 1 : producerEpoch;
    for (const { join } of this.#joining.values()) {
      if (join.partition !== partition || join.producerId !== producerId) continue;
      if (join.producerEpoch <= lastEpoch) join.isEnded = true;
    }
  }

  /**
   * Rejects the first batch of an unknown producer unless its sequence is 0. With `supportsJoin`, each
   * transaction has its own epoch, so that holds even for a producer that the log has forgotten.
   */
  #gap(partition: Partition, { producerId, baseSequence }: ValidatedBatch): Failure | undefined {
    if (baseSequence <= 0 || partition.log.producers.get(producerId) !== undefined) return undefined;
    const name = partitionName(partition.topic, partition.index);
    const message = `Producer ${producerId} begins its transaction in ${name} with sequence ${baseSequence} instead of 0: earlier records of the transaction are missing. They were rejected, or the topic was deleted and created again. Abort the transaction and repeat it.`;
    return failure('OUT_OF_ORDER_SEQUENCE_NUMBER', message);
  }
}
