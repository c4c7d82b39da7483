// Implements `BatchWorker` on simulated time. It reads a batch as late as the contract allows, so that a
// buffer that was released too early is noticed.

import type { Clock } from '@tidemark/core';
import type { BatchWorker, FinishedTask } from '@tidemark/log';
import { runBatchTask, type BatchTask, type BatchTaskName } from '@tidemark/record';
import { simCodecs } from './sim-codecs.ts';

export class SimBatchWorker implements BatchWorker {
  readonly inlineBytes: number;
  readonly #clock: Clock;
  taskCount = 0;

  constructor(clock: Clock, inlineBytes: number) {
    this.#clock = clock;
    this.inlineBytes = inlineBytes;
  }

  async run<N extends BatchTaskName>(task: BatchTask<N>): Promise<FinishedTask<N>> {
    // Later tasks can finish first.
    const workedMs = 3 - (this.taskCount++ % 3);
    await new Promise<void>((resolve) => void this.#clock.setTimer(workedMs, resolve));
    const options = structuredClone(task.options);
    return { result: runBatchTask({ ...task, options }, simCodecs), workedMs };
  }
}
