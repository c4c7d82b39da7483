// A pool of producer IDs for writes that have no ID of their own. A partition remembers each producer ID for
// a day, so short calls reuse IDs instead of allocating new ones. A partition then needs only as many IDs as
// it has had concurrent writers.

import { RecentMap } from '@tidemark/core';

/** An idempotent producer in one partition. */
export interface PartitionProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly transactionalId?: string;
  /** The sequence of the first record that is not known to be stored. */
  nextSequence: number;
}

const MAX_PARTITIONS = 20_000;
const MAX_EPOCH = 2 ** 15 - 2;

export class ProducerPool {
  readonly #idle = new RecentMap<string, PartitionProducer[]>(MAX_PARTITIONS, (idle) => idle.length === 0);

  borrow(partitionKey: string): PartitionProducer | undefined {
    return this.#idle.get(partitionKey)?.pop();
  }

  /**
   * Returns a producer to the pool. `isInDoubt` means that a batch with the producer's next sequence may have
   * been stored, or may still be. The leader would mistake the next borrower's records for a retry of that
   * batch, so the producer's epoch is incremented.
   */
  release(partitionKey: string, producer: PartitionProducer, isInDoubt: boolean): void {
    const { producerId, producerEpoch } = producer;
    if (isInDoubt && producerEpoch >= MAX_EPOCH) return;
    const idle = this.#idle.get(partitionKey) ?? [];
    idle.push(isInDoubt ? { producerId, producerEpoch: producerEpoch + 1, nextSequence: 0 } : producer);
    this.#idle.set(partitionKey, idle);
  }
}
