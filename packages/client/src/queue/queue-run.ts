// Implements `ShareConsumer.run`, which passes records to a handler, several at a time.
import { TidemarkError } from '@tidemark/core';
import { type HandlerResult, errorMessageWithCauses } from '../handler-outcome.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { ShareRecord } from './share-record.ts';

export interface ShareRunOptions {
  /** Maximum number of jobs that are processed at the same time. Default: 1. */
  readonly concurrency?: number | undefined;
  /** Aborting this signal stops the run from taking new jobs. Running handlers are allowed to finish. */
  readonly signal?: AbortSignal | undefined;
}

const runOptions = createPropertyCheck<ShareRunOptions>({ concurrency: true, signal: true });

export type ShareRecordHandler<K, V> = (job: ShareRecord<K, V>) => HandlerResult;

export interface JobRun<K, V> {
  /** Returns the next job, or undefined if none is available now. An error that it throws ends the run. */
  readonly take: () => ShareRecord<K, V> | undefined;
  /** Resolves when there may be another job, or the run may have to end. */
  readonly changed: () => Promise<void>;
  readonly isClosing: () => boolean;
  readonly handler: ShareRecordHandler<K, V>;
  readonly options: ShareRunOptions;
  /** Resolves the promise of `changed`. */
  readonly wake: () => void;
  readonly onError: (error: unknown, job: ShareRecord<K, V>) => void;
}

/**
 * Runs the handler for each job until the run is stopped. Settles when all running handlers have finished.
 */
export async function runJobs<K, V>({
  take,
  changed,
  isClosing,
  handler,
  options,
  wake,
  onError,
}: JobRun<K, V>): Promise<void> {
  requireKnownProperties('run', runOptions, options);
  const { concurrency = 1, signal } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1) {
    const text = `run: concurrency is ${concurrency}; it must be a whole number of at least 1`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  let failure: { readonly error: unknown } | undefined;
  let running = 0;
  const shouldStop = (): boolean => failure !== undefined || signal?.aborted === true || isClosing();
  const next = (): ShareRecord<K, V> | undefined => {
    try {
      return shouldStop() ? undefined : take();
    } catch (error) {
      failure ??= { error };
      return undefined;
    }
  };
  // Each concurrent slot is a loop that exits when no job is available, so unused concurrency costs nothing.
  const work = async (first: ShareRecord<K, V>): Promise<void> => {
    try {
      for (let job: ShareRecord<K, V> | undefined = first; job !== undefined; job = next()) {
        try {
          await handler(job);
          // Not awaited, so that the results of several jobs are sent together.
          if (!job.isAcknowledged && !job.wasInterrupted) job.acceptInBackground();
        } catch (error) {
          if (!job.isAcknowledged) void job.fail({ reason: errorMessageWithCauses(error) });
          // The handler of a cancelled job is expected to throw when its signal is aborted, so do not report
          // that.
          if (!job.isCancelled) onError(error, job);
        }
      }
    } catch (error) {
      failure ??= { error };
    }
    running -= 1;
    wake();
  };
  signal?.addEventListener('abort', wake);
  for (;;) {
    const job = running < concurrency ? next() : undefined;
    if (job !== undefined) {
      running += 1;
      void work(job);
    } else if (running === 0 && shouldStop()) break;
    else await changed();
  }
  signal?.removeEventListener('abort', wake);
  if (isFailed(failure)) throw failure.error;
}

/** A function prevents the compiler from narrowing the value across an `await`. */
const isFailed = (failure: { readonly error: unknown } | undefined): failure is { readonly error: unknown } =>
  failure !== undefined;
