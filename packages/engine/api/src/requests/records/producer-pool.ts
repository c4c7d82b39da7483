// Producer IDs for writes that have none of their own. A partition remembers each ID for a day, so short calls
// borrow one. The number of IDs for a partition is the highest number of identities that wrote to it at once.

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
   * `isInDoubt` means that a batch with the next sequence may be stored, now or later. The leader would take the
   * next borrower's records for a retry of that batch, so the producer continues in a new epoch.
   */
  release(partitionKey: string, producer: PartitionProducer, isInDoubt: boolean): void {
    const { producerId, producerEpoch } = producer;
    if (isInDoubt && producerEpoch >= MAX_EPOCH) return;
    const idle = this.#idle.get(partitionKey) ?? [];
    idle.push(isInDoubt ? { producerId, producerEpoch: producerEpoch + 1, nextSequence: 0 } : producer);
    this.#idle.set(partitionKey, idle);
  }
}
