// Decides when the open batch of a partition is ready to send: when it is full, after linger.ms, during a
// flush, or when the open batches hold all memory.
import type { Clock, Timer } from '@tidemark/core';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { batchLimitBytes } from './batch-growth.ts';
import type { PartitionQueue } from './partition-queue.ts';

interface OpenBatchesOptions {
  readonly settings: ProducerSettings;
  readonly clock: Clock;
  readonly onReady: (queue: PartitionQueue) => void;
}

export class OpenBatches {
  readonly #options: OpenBatchesOptions;
  /** Queues whose open batch has not reached linger.ms, oldest batch first. */
  readonly #open = new Set<PartitionQueue>();
  /** Queues whose open batch became due behind waiting batches. Some of these may have been sent since. */
  readonly #due = new Set<PartitionQueue>();
  #eager = 0;
  #lingerTimer: Timer | undefined;

  constructor(options: OpenBatchesOptions) {
    this.#options = options;
  }

  /** The queue has a new open batch. */
  opened(queue: PartitionQueue): void {
    this.#due.delete(queue);
    this.#open.add(queue);
    this.#watchLinger();
  }

  /** A record was added to the open batch. */
  appended(queue: PartitionQueue, batchSize: number): void {
    const { sizeBytes } = queue.open!.builder;
    if (sizeBytes >= batchSize && sizeBytes >= batchLimitBytes(queue, this.#options.settings))
      this.close(queue);
    else if (!queue.isDue && (this.#eager > 0 || sizeBytes >= batchSize)) this.#hasLingered(queue);
  }

  /** Closes the open batch, and marks it as ready to send. */
  close(queue: PartitionQueue): void {
    this.#open.delete(queue);
    this.#due.delete(queue);
    queue.closeOpen();
    this.#options.onReady(queue);
  }

  /** A batch has left the queue without being sent. */
  forget(queue: PartitionQueue): void {
    if (queue.open !== undefined) return;
    this.#open.delete(queue);
    this.#due.delete(queue);
  }

  /** Disables linger.ms until `endEager`. */
  beginEager(): void {
    this.#eager += 1;
    for (const queue of [...this.#open]) this.#hasLingered(queue);
  }

  endEager(): void {
    this.#eager -= 1;
  }

  /**
   * A record waits for memory. Batches being sent will release some. Close the open batches only if they hold
   * all of the memory. Closing them earlier would lead to small batches for as long as memory is exhausted.
   * `batchCount` is the number of all batches that occupy memory.
   */
  freeUpSpace(batchCount: number): void {
    for (const queue of this.#due) if (!queue.isDue) this.#due.delete(queue);
    if (this.#open.size + this.#due.size !== batchCount) return;
    for (const queue of [...this.#open, ...this.#due]) this.close(queue);
  }

  stop(): void {
    this.#lingerTimer?.cancel();
  }

  /**
   * Marks the open batch as ready to send. If it must wait behind other batches, or would take the last
   * in-flight slot, it stays open and accepts records until it is actually sent.
   */
  #hasLingered(queue: PartitionQueue): void {
    if (queue.waiting === 0 && queue.batchesAhead + 1 < this.#options.settings.maxBatchesInFlight) {
      this.close(queue);
      return;
    }
    queue.isDue = true;
    this.#open.delete(queue);
    this.#due.add(queue);
    this.#options.onReady(queue);
  }

  /** Uses one timer for the oldest open batch. */
  #watchLinger(): void {
    if (this.#lingerTimer !== undefined) return;
    const [oldest] = this.#open;
    if (oldest?.open === undefined) return;
    const { clock, settings } = this.#options;
    const dueMs = oldest.open.createdAtMs + settings.lingerMs;
    this.#lingerTimer = clock.setTimer(Math.max(0, Math.ceil(dueMs - clock.monotonicMs())), () => {
      this.#lingerTimer = undefined;
      const nowMs = clock.monotonicMs();
      for (const queue of [...this.#open]) {
        // Compute the due time exactly like `dueMs`. Comparing the elapsed time instead could round
        // differently, leave the batch open and set a timer of 0 ms again.
        if (queue.open === undefined || queue.open.createdAtMs + settings.lingerMs > nowMs) break;
        this.#hasLingered(queue);
      }
      this.#watchLinger();
    });
  }
}
