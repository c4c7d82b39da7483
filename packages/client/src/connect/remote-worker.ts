// A worker whose handler passes each job on to another process. The broker runs one for each worker of QueueService.
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { JobDemand } from '../queue/share-fetcher.ts';

/** The other process. It starts each job that it gets, because it gets one only for a free slot. */
export interface RemoteWorker extends JobDemand {
  /** Called when the handler of a job has ended, and its result is stored or has failed. */
  onHandled(record: ConsumerRecord<string, Uint8Array>): void;
}

export interface RemoteOptions {
  readonly worker: RemoteWorker;
  /** How much data each broker may send ahead, in bytes. */
  readonly fetchBytes: number;
}

/** Closing the client ends it. */
export interface RemoteProcessing {
  /** Must be called when the worker may be able to take more jobs. */
  slotsChanged(): void;
  /** The other process may have crashed. Its jobs use an attempt, and other workers get them at once. Never rejects. */
  abandon(): Promise<void>;
}

/** A handler rejects with it to give its job back without using an attempt. */
export class JobReleased extends Error {}
