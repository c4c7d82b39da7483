// The application's rebalance callbacks. The rebalance waits for each callback up to a time limit. Errors do not stop it; the next poll
// throws them.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { HandlerResult } from '../handler-outcome.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';

export interface RebalanceListener {
  /** Called with new partitions before any of their records are delivered. The callback can use `seek` to set the start position. */
  readonly onAssigned?: (partitions: readonly TopicPartition[]) => HandlerResult;
  /** Called before partitions are revoked. Processed records can still be committed. */
  readonly onRevoked?: (partitions: readonly TopicPartition[]) => HandlerResult;
  /** Called when other members may already own the partitions, so that commits would fail. Default: `onRevoked`, as in Kafka. */
  readonly onLost?: (partitions: readonly TopicPartition[]) => HandlerResult;
}

export type RebalanceCallback = 'onAssigned' | 'onRevoked' | 'onLost';

export interface RebalanceCallbackOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly onError: (error: unknown) => void;
}

/** Calls one of the callbacks. Never rejects. */
export async function invokeRebalanceListener(
  listener: RebalanceListener,
  name: RebalanceCallback,
  partitions: readonly TopicPartition[],
  { clock, timeoutMs, onError }: RebalanceCallbackOptions,
): Promise<void> {
  const callback = name === 'onLost' ? (listener.onLost ?? listener.onRevoked) : listener[name];
  if (callback === undefined) return;
  await new Promise<void>((resolve) => {
    const timer = clock.setTimer(timeoutMs, () => {
      const text = `the callback ${name} has not returned within ${timeoutMs} ms; the rebalance continues without it`;
      onError(new TidemarkError('REQUEST_TIMED_OUT', text));
      resolve();
    });
    const run = async (): Promise<void> => {
      try {
        await callback.call(listener, partitions);
      } catch (error) {
        onError(error);
      } finally {
        timer.cancel();
        resolve();
      }
    };
    void run();
  });
}
