// Implements `queue.run`: passes jobs to a handler, several at the same time.
import { TidemarkError } from '@tidemark/core';
import { type HandlerResult, errorMessageWithCauses } from '../handler-outcome.ts';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import type { Job } from './job.ts';

export interface QueueRunOptions {
  /** Maximum number of jobs that are processed at the same time. Default: 1. */
  readonly concurrency?: number | undefined;
  /** Ends the run. Jobs that have begun are finished. */
  readonly signal?: AbortSignal | undefined;
}

const runOptions = createPropertyCheck<QueueRunOptions>({ concurrency: true, signal: true });

export type JobHandler<K, V> = (job: Job<K, V>) => HandlerResult;

export interface JobRun<K, V> {
  readonly jobs: (shouldStop: () => boolean) => AsyncIterable<Job<K, V>>;
  readonly handler: JobHandler<K, V>;
  readonly options: QueueRunOptions;
  /** Called when `shouldStop` has become true. */
  readonly onStop: () => void;
  readonly onError: (error: unknown, job: Job<K, V>) => void;
}

/** Settles when all handlers have finished. */
export async function runJobs<K, V>({
  jobs,
  handler,
  options,
  onStop,
  onError,
}: JobRun<K, V>): Promise<void> {
  requireKnownProperties('run', runOptions, options);
  const { concurrency = 1, signal } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1) {
    const text = `run: concurrency is ${concurrency}; it must be a whole number of at least 1`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  let failure: { readonly error: unknown } | undefined;
  const shouldStop = (): boolean => failure !== undefined || signal?.aborted === true;
  const work = async (): Promise<void> => {
    try {
      for await (const job of jobs(shouldStop)) await handle(job, handler, onError);
    } catch (error) {
      failure ??= { error };
      onStop();
    }
  };
  signal?.addEventListener('abort', onStop);
  await Promise.all(Array.from({ length: concurrency }, work));
  signal?.removeEventListener('abort', onStop);
  if (isFailed(failure)) throw failure.error;
}

/** A function prevents the compiler from narrowing the value across an `await`. */
const isFailed = (failure: { readonly error: unknown } | undefined): failure is { readonly error: unknown } =>
  failure !== undefined;

async function handle<K, V>(
  job: Job<K, V>,
  handler: JobHandler<K, V>,
  onError: (error: unknown, job: Job<K, V>) => void,
): Promise<void> {
  try {
    await handler(job);
    // Not awaited, so that the results of several jobs are sent together.
    if (!job.isAcknowledged && !job.wasInterrupted) void job.accept();
  } catch (error) {
    if (!job.isAcknowledged) void job.fail({ reason: errorMessageWithCauses(error) });
    onError(error, job);
  }
}
