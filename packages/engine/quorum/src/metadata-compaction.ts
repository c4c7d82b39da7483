// Stores the image durably and removes old metadata log: after `everyBytes` of metadata, every `everyMs`, and
// on request. Contract: one run at a time, and log is removed only below a durable image.

import type { Clock, Timer } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import type { MetadataState } from './raft/metadata-state.ts';
import type { RaftQuorum } from './raft/raft-quorum.ts';

export interface MetadataCompactionOptions {
  readonly state: Pick<MetadataState, 'saveDurably'>;
  readonly log: Pick<PartitionLog, 'checkpoint'>;
  readonly quorum: Pick<RaftQuorum, 'removeOldLog'>;
  readonly clock: Clock;
  readonly everyBytes: number;
  /** 0 disables the timer. */
  readonly everyMs: number;
  readonly onFatal: (cause: unknown) => void;
}

export class MetadataCompaction {
  readonly #options: MetadataCompactionOptions;
  #bytes = 0;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: MetadataCompactionOptions) {
    this.#options = options;
    this.#schedule();
  }

  /** Called when `bytes` of metadata were applied. */
  applied(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes >= this.#options.everyBytes) this.#runInBackground();
  }

  /** Rejects when the image cannot be stored. */
  run(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Resolves when no run is in progress. Errors are reported to the caller that started the run. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    if (this.#running !== undefined) await Promise.allSettled([this.#running]);
  }

  #schedule(): void {
    const { clock, everyMs } = this.#options;
    if (everyMs === 0) return;
    this.#timer = clock.setTimer(everyMs, () => {
      this.#runInBackground();
      this.#schedule();
    });
  }

  #runInBackground(): void {
    this.run().catch((cause: unknown) => this.#options.onFatal(cause));
  }

  async #run(): Promise<void> {
    const { state, log, quorum } = this.#options;
    this.#bytes = 0;
    const { endOffset } = await state.saveDurably();
    await log.checkpoint();
    // Use the offset of the durable image. The store may already hold a newer image that is not flushed.
    await quorum.removeOldLog(endOffset);
  }
}
