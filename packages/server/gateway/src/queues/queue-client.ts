// A `Queue` of the client library that runs in this process, with the identity of one caller. It has no options for the queue: callers
// repeat their calls, so an old process would undo newer changes.

import type { Caller, MemoryUse } from '@tidemark/api';
import type { Queue, Tidemark } from '@tidemark/client';
import { borrowClient, keepResultsAsBytes } from '@tidemark/client/internal';
import { clientBytes } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';
import type { CallerClients } from './caller-clients.ts';

/** Undefined is a record without a value. */
export type JobData = Uint8Array | undefined;

export interface QueueClientOptions {
  readonly queue: string;
  readonly onError?: ((error: unknown) => void) | undefined;
  /** How long a write may take, in ms. The default and the maximum are two minutes. */
  readonly sendTimeout?: number | undefined;
  /** Writes that still wait are dropped when it is aborted. */
  readonly signal?: AbortSignal | undefined;
}

export interface QueueClient {
  readonly tidemark: Tidemark;
  readonly queue: Queue<JobData>;
  /** Gives the client back, with its memory in `StreamMemory`. Must be called once. */
  readonly release: () => void;
  /** Closes its workers, and waits for its pending calls for up to `timeoutMs`. Never rejects. */
  readonly close: (timeoutMs: number) => Promise<void>;
}

export const AS_BYTES = { serializer: (data: JobData) => data!, deserializer: (bytes: Uint8Array) => bytes };

/** Admits the stream of a worker. Throws the error for the caller, for example for an invalid name. */
export function openQueueClient(
  context: GatewayContext & { readonly queueGateway: { readonly clients: CallerClients } },
  caller: Caller,
  options: QueueClientOptions,
): QueueClient {
  const releaseWorker = context.streamMemory.admit(caller, clientBytes(context, 'worker'), 'read');
  try {
    // The queue may have been deleted since the shared client has declared it.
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

/** Throws the error for the caller. */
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
