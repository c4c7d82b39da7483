// Provides a `Queue` of the client library that runs inside the broker with a caller's identity.
//
// This client never declares queue options. Applications keep making calls for as long as they run, so a
// process with old code would keep undoing newer changes to the options.

import type { Caller, StreamUse } from '@tidemark/api';
import type { Queue, Tidemark } from '@tidemark/client';
import { borrowClient, keepResultsAsBytes, type BorrowingCall } from '@tidemark/client/internal';
import type { CallerClients } from './caller-clients.ts';

/** The raw payload of a job, or undefined if the job's record has no value. */
export type JobData = Uint8Array | undefined;

export interface QueueClientOptions {
  readonly queue: string;
  readonly onError?: ((error: unknown) => void) | undefined;
  /** Without it, the client serves a worker, and each write may take two minutes. */
  readonly call?: BorrowingCall | undefined;
}

export interface QueueClient {
  readonly tidemark: Tidemark;
  readonly queue: Queue<JobData>;
  /** Returns the client to the pool. Call this function exactly once. */
  readonly release: () => void;
  /**
   * Closes the workers of this client, and waits up to `timeoutMs` for its pending calls. The promise never
   * rejects.
   */
  readonly close: (timeoutMs: number) => Promise<void>;
}

export const AS_BYTES = { serializer: (data: JobData) => data!, deserializer: (bytes: Uint8Array) => bytes };

/**
 * Borrows the pooled client of the caller's identity, and opens a queue on it that passes payloads through as
 * bytes. Throws if the queue name is invalid or no memory is free.
 */
export function borrowQueueClient(
  clients: CallerClients,
  caller: Caller,
  use: StreamUse,
  { queue: name, onError, call }: QueueClientOptions,
  redeclaredQueue?: string,
): QueueClient {
  const { shared, release } = clients.acquire(caller, name, use);
  const tidemark = borrowClient(shared, { onError, call, redeclaredQueue });
  const queue = tidemark.queue<JobData>(name, AS_BYTES);
  keepResultsAsBytes(queue);
  return { tidemark, queue, release, close: (timeout) => tidemark.close({ timeout }) };
}
