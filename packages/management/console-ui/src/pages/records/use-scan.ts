// Runs a search as a series of short requests, which pass any proxy and show progress. It pauses by itself,
// so that a forgotten tab ends its load.

import type { ApiError } from '@tidemark/console';
import { useEffect, useRef, useState } from 'preact/hooks';
import { errorOf, type Query } from '../../api.ts';

/** Returns everything that was found so far, and whether another step should follow. */
export type ScanStep<Result> = (
  before: Result | undefined,
  signal: AbortSignal,
) => Promise<{ data: Result; continues: boolean }>;

export interface Scan<Result> extends Query<Result> {
  readonly isRunning: boolean;
  readonly stop: () => void;
  readonly resume: () => void;
  readonly restart: () => void;
  readonly replace: (data: Result) => void;
}

const MAX_RUN_MS = 30_000;

/** Starts when the component appears. Give the component another `key` for another search. */
export function useScan<Result>(step: ScanStep<Result>): Scan<Result> {
  const [state, setState] = useState<{ data?: Result | undefined; error?: ApiError; isRunning: boolean }>({
    isRunning: true,
  });
  const running = useRef<AbortController | undefined>(undefined);
  const run = async (start: Result | undefined): Promise<void> => {
    running.current?.abort();
    const { signal } = (running.current = new AbortController());
    const deadlineMs = performance.now() + MAX_RUN_MS;
    setState(({ data }) => ({ data, isRunning: true }));
    try {
      for (let before = start; ;) {
        const startedMs = performance.now();
        const { data, continues } = await step(before, signal);
        signal.throwIfAborted();
        const isRunning = continues && performance.now() < deadlineMs;
        setState({ data, isRunning });
        if (!isRunning) return;
        before = data;
        // Leaves the brokers half of the time for other work.
        await new Promise((resolve) => setTimeout(resolve, performance.now() - startedMs));
      }
    } catch (thrown) {
      if (!signal.aborted) setState(({ data }) => ({ data, error: errorOf(thrown), isRunning: false }));
    }
  };
  useEffect(() => {
    void run(undefined);
    return () => running.current?.abort();
  }, []);
  const replace = (data: Result | undefined): void => {
    running.current?.abort();
    setState({ data, isRunning: false });
  };
  return {
    ...state,
    replace,
    stop: () => replace(state.data),
    resume: () => void run(state.data),
    restart: () => void run(undefined),
  };
}
