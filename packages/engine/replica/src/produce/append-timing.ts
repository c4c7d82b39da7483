// Measures the stages of one append, for the metrics and the trace of its request. Failed appends are not
// measured, because their durations would be misleading.

import type { Clock } from '@tidemark/core';
import type { Partition } from '../partition.ts';
import type { ProduceStage, ReplicaObserver } from '../replica-observer.ts';
import type { ProduceRequest } from '../requests.ts';

export class AppendTiming {
  readonly #clock: Clock;
  readonly #observer: ReplicaObserver | undefined;
  readonly #trace: ProduceRequest['trace'];
  readonly #partition: Partition;
  readonly #startedMs: number;
  #writtenMs: number | undefined;

  /** Create it right before the append. */
  constructor(
    clock: Clock,
    observer: ReplicaObserver | undefined,
    trace: ProduceRequest['trace'],
    partition: Partition,
  ) {
    this.#clock = clock;
    this.#observer = observer;
    this.#trace = trace;
    this.#partition = partition;
    this.#startedMs = clock.monotonicMs();
  }

  /** Ends the `append` stage and returns its end time. Later calls only return that time. */
  written(nowMs?: number): number {
    if (this.#writtenMs === undefined) {
      this.#writtenMs = nowMs ?? this.#clock.monotonicMs();
      this.#staged('append', this.#writtenMs - this.#startedMs);
    }
    return this.#writtenMs;
  }

  /**
   * Ends the `replicate` and `high_watermark` stages. It also ends the `append` stage if necessary, because a
   * leader without followers commits before `written` is called.
   */
  committed(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#staged('replicate', nowMs - this.written(nowMs));
    this.#staged('high_watermark', nowMs - this.#startedMs);
  }

  #staged(stage: ProduceStage, durationMs: number): void {
    const { topic, topicId, index } = this.#partition;
    this.#observer?.staged(stage, durationMs);
    this.#trace?.staged(stage, { topic, topicId, partition: index }, durationMs);
  }
}
