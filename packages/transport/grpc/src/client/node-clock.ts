// Implements the Clock port with Date, performance and setTimeout. Timers keep the process running until they
// fire or are cancelled, so callers must cancel them when they close.
import { performance } from 'node:perf_hooks';
import { type Clock, MAX_TIMER_MS } from '@tidemark/core';

export const nodeClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer: (delayMs, callback) => {
    if (delayMs === Infinity) return { cancel: () => undefined };
    // setTimeout waits at least 1 ms, which would be most of the latency of a record.
    if (delayMs === 0) {
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    }
    let timer: NodeJS.Timeout;
    // Node runs timers with a delay above MAX_TIMER_MS after 1 ms, so longer delays are split.
    const wait = (leftMs: number): void => {
      timer =
        leftMs <= MAX_TIMER_MS
          ? setTimeout(callback, leftMs)
          : setTimeout(() => wait(leftMs - MAX_TIMER_MS), MAX_TIMER_MS);
    };
    wait(delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};
