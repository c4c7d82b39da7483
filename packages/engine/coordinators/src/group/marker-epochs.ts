// Remembers the latest transaction marker of each producer, in order to reject two kinds of late requests:
// - A marker from a transaction coordinator that was replaced. Producers of older clients keep their epoch
//   across transactions, so this marker could end the next transaction.
// - Offsets of a transaction that ended while its coordinator was being asked to add them. They would stay
//   pending until the producer's next transaction ends.

import { failure, type Failure, type ProducerId } from '@tidemark/core';
import type { TransactionMarker } from '@tidemark/replica';

/**
 * Number of producers to remember. A late marker arrives within seconds, so the most recent producers are
 * enough.
 */
const MAX_PRODUCERS = 10_000;

export class MarkerEpochs {
  /** Map from producer ID to its latest marker. The most recently updated entry comes last. */
  readonly #epochs = new Map<ProducerId, TransactionMarker>();

  /**
   * Returns the producer's latest marker. Each marker, even a repeated one, is stored as a new object, so
   * callers can compare two results by identity to see whether a marker has arrived in between.
   */
  latest(producerId: ProducerId): TransactionMarker | undefined {
    return this.#epochs.get(producerId);
  }

  /**
   * Returns TRANSACTION_COORDINATOR_FENCED if a newer coordinator has already sent a marker for this
   * producer.
   */
  check(marker: TransactionMarker): Failure | undefined {
    const { producerId, producerEpoch, coordinatorEpoch } = marker;
    const latest = this.#epochs.get(producerId);
    if (coordinatorEpoch < (latest?.coordinatorEpoch ?? -1)) return failure('TRANSACTION_COORDINATOR_FENCED');
    // A marker whose request timed out can arrive after that of the next transaction.
    if (producerEpoch < (latest?.producerEpoch ?? -1)) return undefined;
    this.#epochs.delete(producerId);
    this.#epochs.set(producerId, { ...marker });
    const [oldest] = this.#epochs.keys();
    if (this.#epochs.size > MAX_PRODUCERS) this.#epochs.delete(oldest!);
    return undefined;
  }

  /** Returns INVALID_PRODUCER_EPOCH if the transaction of this producer has ended. */
  checkOffsets(producerId: number, producerEpoch: number): Failure | undefined {
    const isEnded = producerEpoch < (this.#epochs.get(producerId as ProducerId)?.producerEpoch ?? -1);
    return isEnded ? failure('INVALID_PRODUCER_EPOCH', 'the transaction has ended') : undefined;
  }
}
