// Recognizes markers of a transaction coordinator that was replaced. Producers of older clients keep their epoch, so a late marker could end
// the next transaction. Also recognizes offsets of a transaction that has ended while the coordinator was asked to add them: nothing would
// end them, except the next transaction of the same producer.

import { failure, type Failure, type ProducerId } from '@tidemark/core';
import type { TransactionMarker } from '@tidemark/replica';

/** A late marker arrives within seconds, so that the latest producers are enough. */
const MAX_PRODUCERS = 10_000;

export class MarkerEpochs {
  /** The latest marker by producer. The latest markers are last. */
  readonly #epochs = new Map<ProducerId, TransactionMarker>();

  /** Returns another object after each marker of the producer, also after a repeated one. */
  latest(producerId: ProducerId): TransactionMarker | undefined {
    return this.#epochs.get(producerId);
  }

  /** Returns TRANSACTION_COORDINATOR_FENCED if a newer coordinator has already sent a marker for this producer. */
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
