// Implements `BatchWorker` with one thread, which starts with the first task and ends when it is idle. If the
// thread fails, only its current task fails. The others continue on a new thread.

import { failure, type Clock, type Timer } from '@tidemark/core';
import { DEFAULT_INLINE_BYTES, type BatchWorker, type FinishedTask } from '@tidemark/log';
import type { BatchTask, BatchTaskName } from '@tidemark/record';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';

const IDLE_MS = 30_000;
/**
 * Further batches are copied to the thread as long as its unfinished batches total less than this. Sending
 * ahead keeps the thread working while the main event loop is busy.
 */
const MAX_SENT_BYTES = 2 * 1024 * 1024;

interface Queued {
  readonly task: BatchTask;
  readonly resolve: (finished: FinishedTask) => void;
}

const failed = (reason: string) => ({
  result: failure('UNKNOWN_SERVER_ERROR', `The thread for large batches ${reason}.`),
  workedMs: 0,
});

export class ThreadBatchWorker implements BatchWorker {
  readonly inlineBytes = DEFAULT_INLINE_BYTES;
  readonly #clock: Clock;
  readonly #onError: (cause: unknown) => void;
  /** Unfinished tasks, oldest first. The first `#sent` tasks have been posted to the thread. */
  readonly #queue: Queued[] = [];
  #sent = 0;
  #sentBytes = 0;
  #thread: Worker | undefined;
  #idle: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, onError: (cause: unknown) => void) {
    this.#clock = clock;
    this.#onError = onError;
  }

  get status(): { readonly isRunning: boolean; readonly copiedBytes: number } {
    return { isRunning: this.#thread !== undefined, copiedBytes: this.#sentBytes };
  }

  run<N extends BatchTaskName>(task: BatchTask<N>): Promise<FinishedTask<N>> {
    if (this.#isClosed) return Promise.resolve(failed('was stopped'));
    return new Promise((resolve) => {
      this.#queue.push({ task, resolve });
      this.#send();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { resolve } of this.#queue.splice(0)) resolve(failed('was stopped'));
    await this.#stop();
  }

  #send(): void {
    this.#idle?.cancel();
    while (this.#sent < this.#queue.length && this.#sentBytes < MAX_SENT_BYTES) {
      const { task } = this.#queue[this.#sent]!;
      try {
        // The batch is a view of memory that belongs to the caller. Posting the view would copy all of that
        // memory.
        const batch = new Uint8Array(task.batch);
        (this.#thread ??= this.#start()).postMessage({ ...task, batch }, [batch.buffer]);
        this.#sent += 1;
        this.#sentBytes += task.batch.length;
      } catch (cause) {
        this.#fail(this.#sent, cause);
      }
    }
    if (this.#queue.length === 0) this.#idle = this.#clock.setTimer(IDLE_MS, () => void this.#stop());
  }

  #start(): Worker {
    const thread = new Worker(createRequire(import.meta.url).resolve('#batch-thread'), {
      // Modules that the process preloads, such as a tracing SDK, must not be loaded again.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '' },
      resourceLimits: { maxYoungGenerationSizeMb: 3 },
    });
    thread.on('message', (finished: FinishedTask) => {
      if (this.#thread !== thread) return;
      const { task, resolve } = this.#queue.shift()!;
      this.#sent -= 1;
      this.#sentBytes -= task.batch.length;
      resolve(finished);
      this.#send();
    });
    let cause: unknown;
    thread.on('error', (error) => (cause = error));
    // A failure is handled on 'exit' because, unlike 'error', that event is emitted after all messages from
    // the thread.
    thread.on('exit', () => {
      if (this.#thread !== thread) return;
      void this.#stop();
      this.#fail(0, cause);
      this.#send();
    });
    return thread;
  }

  #fail(index: number, cause: unknown): void {
    this.#onError(cause);
    this.#queue.splice(index, 1)[0]?.resolve(failed("failed. See the broker's log"));
  }

  async #stop(): Promise<void> {
    const thread = this.#thread;
    this.#idle?.cancel();
    this.#thread = undefined;
    this.#sent = 0;
    this.#sentBytes = 0;
    await thread?.terminate();
  }
}
