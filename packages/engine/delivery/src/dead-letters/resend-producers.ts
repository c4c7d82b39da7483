// A pool of producer IDs for resending dead letters. Each resent batch gets its own producer epoch and
// sequence number 0, so the target log recognizes a retry, even by another broker. IDs are reused, because
// each ID takes memory in every log that it writes to.

import { invariant, isFailure, type Failure, type ProducerId } from '@tidemark/core';
import type { ResendProducer } from './dead-letter-resolutions.ts';

const MAX_EPOCH = 2 ** 15 - 2;
const MAX_IDLE = 64;

export class ResendProducers {
  readonly #newProducerId: () => Promise<ProducerId | Failure>;
  readonly #idle: ResendProducer[] = [];

  constructor(newProducerId: () => Promise<ProducerId | Failure>) {
    this.#newProducerId = newProducerId;
  }

  async acquire(): Promise<ResendProducer | Failure> {
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle;
    const producerId = await this.#newProducerId();
    return isFailure(producerId) ? producerId : { producerId, producerEpoch: 0 };
  }

  /**
   * Returns a producer to the pool with its next epoch. Only the broker that acquired it may do so, and only
   * after its batch is stored, because the next epoch would fence that batch.
   */
  release({ producerId, producerEpoch }: ResendProducer): void {
    invariant(
      this.#idle.every((idle) => idle.producerId !== producerId),
      'two resends never share a producer ID',
    );
    if (producerEpoch >= MAX_EPOCH || this.#idle.length >= MAX_IDLE) return;
    this.#idle.push({ producerId, producerEpoch: producerEpoch + 1 });
  }
}
