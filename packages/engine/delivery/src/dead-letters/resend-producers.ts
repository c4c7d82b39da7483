// The producer IDs and epochs of resends. Each batch has an epoch of its own and the sequence 0, so the log of the queue recognizes a repetition, also
// one by another broker. IDs are used again, because each takes memory in the logs that it writes to.

import { invariant, isFailure, type Failure, type ProducerId } from '@tidemark/core';
import type { ResendProducer } from './dead-letter-closures.ts';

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

  /** Only for the broker that has acquired it, and only when its batch is stored: the next epoch fences the batch. */
  release({ producerId, producerEpoch }: ResendProducer): void {
    invariant(
      this.#idle.every((idle) => idle.producerId !== producerId),
      'two resends never share a producer ID',
    );
    if (producerEpoch >= MAX_EPOCH || this.#idle.length >= MAX_IDLE) return;
    this.#idle.push({ producerId, producerEpoch: producerEpoch + 1 });
  }
}
