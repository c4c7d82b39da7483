// Prevents the offsets of a consumer with manually assigned partitions from expiring. The coordinator deletes
// offsets that no member uses and that were not committed for `offsets.retention.minutes`. Such a consumer is
// not a member, and it commits only after reading records.
//
// Contract: while running, it reports the assigned partitions at the interval that the coordinator requests,
// without changing any offsets. A recurring error is reported only once.
import { DeadlineTimer, TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { topicPartitionKey } from './assignment.ts';
import type { CoordinatorCalls } from './coordinator-calls.ts';

export interface OffsetRefreshOptions {
  readonly groupId: string;
  readonly clock: Clock;
  readonly calls: CoordinatorCalls;
  readonly partitions: () => readonly (TopicPartition & { readonly topicId: string })[];
  readonly onError: (error: unknown) => void;
}

/** Delay of the first report, so that partitions assigned in quick succession share a request. */
const FIRST_MS = 1_000;
/** Retry interval after an error: a quarter of the shortest retention that brokers accept. */
const RETRY_MS = 15_000;
const MAX_PARTITIONS = 10_000;

export class OffsetRefresh {
  readonly #options: OffsetRefreshOptions;
  readonly #timer: DeadlineTimer;
  #running: AbortController | undefined;
  #reported = '';
  #failed = '';

  constructor(options: OffsetRefreshOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => void this.#run());
  }

  /** Call this after assigning partitions manually. */
  start(): void {
    this.#running ??= new AbortController();
    this.#wakeIn(FIRST_MS);
  }

  stop(): void {
    this.#timer.cancel();
    this.#running?.abort(new Error('the offset refresh has stopped'));
    this.#running = undefined;
  }

  #wakeIn(ms: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#timer.setAt(nowMs + ms);
  }

  /** Refreshes the offsets of all assigned partitions and schedules the next run. Never rejects. */
  async #run(): Promise<void> {
    const { partitions } = this.#options;
    const signal = this.#running!.signal;
    let nextMs = RETRY_MS;
    this.#failed = '';
    try {
      const all = partitions();
      for (let at = 0; at < all.length; at += MAX_PARTITIONS) {
        nextMs = await this.#refresh(all.slice(at, at + MAX_PARTITIONS), signal);
      }
    } catch (error) {
      if (!signal.aborted) this.#report(error);
    }
    this.#reported = this.#failed;
    if (!signal.aborted) this.#wakeIn(nextMs);
  }

  /** Returns the delay until the next refresh requested by the coordinator, in ms. */
  async #refresh(
    partitions: readonly (TopicPartition & { readonly topicId: string })[],
    signal: AbortSignal,
  ): Promise<number> {
    const { groupId, calls } = this.#options;
    const request = { groupId, partitions: [...partitions] };
    const response = await calls.call(groupService.RefreshOffsets, () => request, { signal });
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    for (const [at, { error }] of response.results.entries()) {
      const failed = errorFromDetail(error);
      if (failed === undefined) continue;
      const text = `the offset of ${topicPartitionKey(partitions[at]!)} may expire although it is in use: ${failed.detail}`;
      this.#report(new TidemarkError(failed.error, text, { cause: failed }));
      break;
    }
    return Math.max(FIRST_MS, response.refreshAfterMs);
  }

  #report(error: unknown): void {
    this.#failed = error instanceof TidemarkError ? error.error : String(error);
    if (this.#failed !== this.#reported) this.#options.onError(error);
  }
}
