// The methods of `Queue` that the gateway and the command need, and that its published types leave out.
import type { JobOrigin } from '@tidemark/record';
import type { ChildJob } from '../jobs/flow-types.ts';
import type { ResultDecoder } from '../jobs/flows.ts';
import type { JobEvent } from '../jobs/job-events.ts';
import type { JobReference } from '../jobs/jobs.ts';
import type { Flow } from './add-flow.ts';
import type { AddResult } from './add-result.ts';
import type { Tidemark } from './connect.ts';
import type { FormatOptions } from './data-format.ts';
import type { QueueJob } from './queue-job.ts';
import type { ProcessOptions } from './queue-arguments.ts';
import type { Queue } from './queue.ts';
import type { RecurringJob, RecurringJobPage } from './recurring-jobs.ts';
import type { RemoteAttempt, RemoteOptions, RemoteProcessing, ResumableJob } from './remote-worker.ts';
import type { BorrowOptions } from './shared-clients.ts';

/**
 * Returns a client that uses the connections, producers and metadata of `owner`. Closing it ends only its own
 * workers, so it need not be closed if it has none. It must be closed before `owner`.
 */
export const borrowClient = (owner: Tidemark, options: BorrowOptions): Tidemark => owner.borrow(options);

/** Like `Queue.process`, but a handler that returns has completed its job even if the signal is aborted. */
export function processRemotely<T>(
  queue: Queue<T>,
  handler: (job: QueueJob<T>) => Promise<unknown>,
  options: ProcessOptions & RemoteOptions,
): RemoteProcessing {
  return queue.processRemotely(handler, options);
}

/** Like `Queue.resendAll` and `Queue.discardAll`, but only for these jobs. */
export function closeDeadJobs<T>(
  queue: Queue<T>,
  action: 'discard' | 'resend',
  jobs: readonly JobReference[],
): Promise<number> {
  return queue.closeDeadJobs(action, jobs);
}

/**
 * Like `admin.queues.listChildren`, but each child's result is converted by `decode` instead of being parsed
 * as JSON.
 */
export const childrenOf = <T>(queue: Queue<T>, id: string, decode: ResultDecoder): Promise<ChildJob[]> =>
  queue.childrenOf(id, decode);

/** Like `Queue.crons`, but for one page. */
export const cronPage = <T>(queue: Queue<T>, page: RecurringJobPage): Promise<RecurringJob[]> =>
  queue.cronPage(page);

/** Like `Tidemark.addFlow`, with a serializer for the queues that are given by name. */
export const addFlowWith = (
  tidemark: Tidemark,
  flow: Flow,
  format: FormatOptions<never>,
): Promise<AddResult> => tidemark.addFlowWith(flow, format);

/**
 * Extracts what the gateway keeps of a running job. The result does not reference the decoded data, so that
 * data can be garbage collected.
 */
export const toRemoteAttempt = ({ record, writer, signal }: QueueJob<unknown>): RemoteAttempt => ({
  record,
  writer,
  signal,
});

export const toResumable = (
  job: QueueJob<unknown>,
  startedAtMs: number,
  maxProcessingMs: number,
): ResumableJob => job.toResumable(startedAtMs, maxProcessingMs);

/** The position of the job's record. It is the same in all attempts, and no other job ever has it. */
export const originOf = (job: QueueJob<unknown>): JobOrigin => job.origin;

/** Creates the queue unless it exists, or this client has declared it before. */
export const declareQueue = <T>(queue: Queue<T>): Promise<unknown> => queue.declare();

/** Like `Queue.wait`, but resolves with the final event, also if the job is dead or cancelled. */
export const waitForEnd = <T>(queue: Queue<T>, id: string, signal: AbortSignal): Promise<JobEvent> =>
  queue.waitForEnd(id, signal);

/**
 * Makes the queue return results and progress as the bytes that the worker has sent. Parsing them would round
 * large numbers.
 */
export function keepResultsAsBytes<T>(queue: Queue<T>): void {
  queue.keepResultsAsBytes();
}
