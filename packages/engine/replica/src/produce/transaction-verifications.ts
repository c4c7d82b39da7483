// Lets partitions join transactions before the first batch is appended (KIP-890). Contract: batches of a producer that arrive while its
// partition joins share the outcome and are appended in the order of their arrival. Their bytes stay reserved in the request memory. Batches
// of open transactions do not wait.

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

  /** Returns undefined if the batches can be appended now. Otherwise the outcome of the join, after which the caller checks leadership again. */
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
    // A join holds for one leadership, because `ending` does not see the markers of other leaders.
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
    // The batches that wait are appended in the same turn, before any later request.
    const done = (): boolean => this.#joining.delete(key);
    joined.then(done, done);
    return joined;
  }

  /**
   * Called before a marker is appended. The coordinator may have confirmed a join before it ended the transaction. A batch appended after the
   * marker would begin a transaction that nothing ends.
   */
  ending(partition: Partition, { producerId, producerEpoch, transactionVersion }: TransactionMarker): void {
    // With transaction version 2, the producer may already use the marker's epoch for its next transaction.
    const lastEpoch = transactionVersion === 2 ? producerEpoch - 1 : producerEpoch;
    for (const { join } of this.#joining.values()) {
      if (join.partition !== partition || join.producerId !== producerId) continue;
      if (join.producerEpoch <= lastEpoch) join.isEnded = true;
    }
  }

  /** With `supportsJoin`, each transaction has its own epoch, so even a forgotten producer starts with sequence 0. */
  #gap(partition: Partition, { producerId, baseSequence }: ValidatedBatch): Failure | undefined {
    if (baseSequence <= 0 || partition.log.producers.get(producerId) !== undefined) return undefined;
    const name = partitionName(partition.topic, partition.index);
    const message = `Producer ${producerId} begins its transaction in ${name} with sequence ${baseSequence} instead of 0: earlier records of the transaction are missing. They were rejected, or the topic was deleted and created again. Abort the transaction and repeat it.`;
    return failure('OUT_OF_ORDER_SEQUENCE_NUMBER', message);
  }
}
