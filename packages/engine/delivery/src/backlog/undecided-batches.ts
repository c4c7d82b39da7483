// The transactional batches in the backlog of a `read_committed` group, until the outcome of their
// transactions is known.

import { isFailure, type Failure, type ProducerId } from '@tidemark/core';
import { addSizes, EMPTY_BACKLOG, subtractSizes, type BacklogSize } from '@tidemark/queue';
import type { Partition } from '@tidemark/replica';
import { abortedTransactions, openTransactionOffset } from '../scan/job-selection.ts';

export interface UndecidedBatch extends BacklogSize {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

const BATCH_BYTES = 80;

export class UndecidedBatches {
  readonly #log: Partition['log'];
  readonly #byProducer = new Map<ProducerId, Set<UndecidedBatch>>();
  #size = EMPTY_BACKLOG;
  #count = 0;

  constructor(log: Partition['log']) {
    this.#log = log;
  }

  get size(): BacklogSize {
    return this.#size;
  }

  /** Estimated memory that this object uses. */
  get sizeBytes(): number {
    return this.#count * BATCH_BYTES;
  }

  /** The producers that have an open transaction. */
  get producerIds(): readonly ProducerId[] {
    return [...this.#byProducer.keys()].filter((id) => openTransactionOffset(this.#log, id) < Infinity);
  }

  add(producerId: ProducerId, batch: UndecidedBatch): void {
    this.#byProducer.set(
      producerId,
      (this.#byProducer.get(producerId) ?? new Set<UndecidedBatch>()).add(batch),
    );
    this.#size = addSizes(this.#size, batch);
    this.#count += 1;
  }

  /**
   * Removes the batches of transactions that have ended. Calls must not overlap. Fails with the storage
   * errors of the log.
   */
  async settle(onAborted: (batch: UndecidedBatch) => void): Promise<Failure | undefined> {
    for (const [producerId, batches] of [...this.#byProducer]) {
      const openFrom = openTransactionOffset(this.#log, producerId);
      for (const batch of [...batches].filter(({ firstOffset }) => firstOffset < openFrom)) {
        const { firstOffset, records } = batch;
        const aborted =
          records === 0 ? [] : await abortedTransactions(this.#log, firstOffset, firstOffset + 1);
        if (isFailure(aborted)) return aborted;
        if (aborted.some((each) => each.producerId === producerId)) onAborted(batch);
        batches.delete(batch);
        this.#size = subtractSizes(this.#size, batch);
        this.#count -= 1;
      }
      if (batches.size === 0) this.#byProducer.delete(producerId);
    }
    return undefined;
  }
}
