// Provides a `Queue` of the client library that runs inside the broker with a caller's identity.
//
// This client never declares queue options. Applications keep making calls for as long as they run, so a
// process with old code would keep undoing newer changes to the options.

import type { Caller, MemoryUse } from '@tidemark/api';
import type { Queue, Tidemark } from '@tidemark/client';
import { borrowClient, keepResultsAsBytes } from '@tidemark/client/internal';
import { clientBytes } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';
import type { CallerClients } from './caller-clients.ts';

/** The raw payload of a job, or undefined if the job's record has no value. */
export type JobData = Uint8Array | undefined;

export interface QueueClientOptions {
  readonly queue: string;
  readonly onError?: ((error: unknown) => void) | undefined;
  /** How long a write may take, in ms. The default and the maximum are two minutes. */
  readonly sendTimeout?: number | undefined;
  /** Aborting this signal drops the writes that are still waiting to be sent. */
  readonly signal?: AbortSignal | undefined;
}

export interface QueueClient {
  readonly tidemark: Tidemark;
  readonly queue: Queue<JobData>;
  /** Returns the client to the pool and releases its memory reservation. Call this function exactly once. */
  readonly release: () => void;
  /**
   * Closes the workers of this client, and waits up to `timeoutMs` for its pending calls. The promise never
   * rejects.
   */
  readonly close: (timeoutMs: number) => Promise<void>;
}

export const AS_BYTES = { serializer: (data: JobData) => data!, deserializer: (bytes: Uint8Array) => bytes };

/**
 * Reserves the memory of a worker's stream and borrows a client for the worker. Throws if the queue name is
 * invalid or the memory budget is exhausted.
 */
export function openQueueClient(
  context: GatewayContext & { readonly queueGateway: { readonly clients: CallerClients } },
  caller: Caller,
  options: QueueClientOptions,
): QueueClient {
  const releaseWorker = context.streamMemory.admit(caller, clientBytes(context, 'worker'), 'read');
  try {
    // The last argument makes the shared client declare the queue again, because the queue may have been
    // deleted since that client first declared it.
    const client = borrowQueueClient(context.queueGateway.clients, caller, 'read', options, options.queue);
    const release = (): void => {
      client.release();
      releaseWorker();
    };
    return { ...client, release };
  } catch (thrown) {
    releaseWorker();
    throw thrown;
  }
}

/**
 * Borrows the pooled client of the caller's identity, and opens a queue on it that passes payloads through as
 * bytes. Throws if the queue name is invalid or the memory budget is exhausted.
 */
export function borrowQueueClient(
  clients: CallerClients,
  caller: Caller,
  use: MemoryUse,
  { queue: name, onError, sendTimeout, signal }: QueueClientOptions,
  redeclaredQueue?: string,
): QueueClient {
  const { shared, release } = clients.acquire(caller, name, use);
  const tidemark = borrowClient(shared, { onError, sendTimeoutMs: sendTimeout, signal, redeclaredQueue });
  const queue = tidemark.queue<JobData>(name, AS_BYTES);
  keepResultsAsBytes(queue);
  return { tidemark, queue, release, close: (timeout) => tidemark.close({ timeout }) };
}
