// The application's rebalance callbacks. The rebalance waits for each callback up to a time limit. Errors do
// not stop it; the next poll throws them.
import { AsyncLocalStorage } from 'node:async_hooks';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { HandlerResult } from '../handler-outcome.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';

/**
 * The rebalance waits for each callback, until it returns or calls `close` or `unsubscribe` of its consumer.
 */
export interface RebalanceListener {
  /**
   * Called with new partitions before any of their records are delivered. The callback can use `seek` to set
   * the start position.
   */
  readonly onAssigned?: (partitions: readonly TopicPartition[]) => HandlerResult;
  /** Called before partitions are revoked. Processed records can still be committed. */
  readonly onRevoked?: (partitions: readonly TopicPartition[]) => HandlerResult;
  /**
   * Called when other members may already own the partitions, so that commits would fail. Default:
   * `onRevoked`, as in Kafka.
   */
  readonly onLost?: (partitions: readonly TopicPartition[]) => HandlerResult;
}

export type RebalanceCallback = 'onAssigned' | 'onRevoked' | 'onLost';

export interface RebalanceCallbackOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly onError: (error: unknown) => void;
}

export class RebalanceCallbacks {
  readonly #options: RebalanceCallbackOptions;
  /**
   * The async context of the latest callback. The stored function makes `invoke` stop waiting for that
   * callback.
   */
  #context: AsyncLocalStorage<() => void> | undefined;

  constructor(options: RebalanceCallbackOptions) {
    this.#options = options;
  }

  /** Calls one of the callbacks. Never rejects. */
  async invoke(
    listener: RebalanceListener,
    name: RebalanceCallback,
    partitions: readonly TopicPartition[],
  ): Promise<void> {
    const { clock, timeoutMs, onError } = this.#options;
    const callback = name === 'onLost' ? (listener.onLost ?? listener.onRevoked) : listener[name];
    if (callback === undefined) return;
    const context = new AsyncLocalStorage<() => void>();
    this.#context = context;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        // Before Node 24, an enabled context slows down all promises of the process.
        context.disable();
        resolve();
      };
      const timer = clock.setTimer(timeoutMs, () => {
        const text = `the callback ${name} has not returned within ${timeoutMs} ms; the rebalance continues without it`;
        onError(new TidemarkError('REQUEST_TIMED_OUT', text));
        end();
      });
      const run = async (): Promise<void> => {
        try {
          await context.run(end, () => callback.call(listener, partitions));
        } catch (error) {
          onError(error);
        } finally {
          end();
        }
      };
      void run();
    });
  }

  /** Whether the calling code belongs to the running callback. */
  get isCaller(): boolean {
    return this.#context?.getStore() !== undefined;
  }

  /**
   * If called from inside the running callback, makes the rebalance stop waiting for that callback and
   * returns true. This prevents a deadlock when a callback calls `close` or `unsubscribe`, which wait for the
   * rebalance.
   */
  releaseCaller(): boolean {
    const end = this.#context?.getStore();
    end?.();
    return end !== undefined;
  }
}
