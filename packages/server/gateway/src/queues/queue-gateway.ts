// What the calls and streams of QueueService share on one broker: clients for reuse, a limit for each queue, and the shutdown.

import { shuttingDownError, type Caller, type MemoryUse, type NodeContext } from '@tidemark/api';
import { settledWithin } from '@tidemark/async';
import type { Queue, Tidemark } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type { GatewayContext } from '../context.ts';
import { CallerClients, type CallerClientsContext } from './caller-clients.ts';
import { borrowQueueClient, type JobData, type QueueClientOptions } from './queue-client.ts';

export const DEFAULT_SEND_TIMEOUT_MS = 30_000;
/** The part of the gateway's memory from which a queue accepts no more jobs until some are stored. */
const PENDING_PART = 1 / 32;
/** How long a shutdown waits for the clients to close, in ms. Other brokers may be stopping, too. */
const CLEANUP_MS = 3_000;

export interface QueueServiceContext
  extends
    GatewayContext,
    Pick<NodeContext, 'authorizer' | 'clusterId' | 'config' | 'metadata' | 'metrics' | 'publicCalls'> {
  readonly queueGateway: QueueGateway;
}

export class QueueGateway {
  readonly clients: CallerClients;
  readonly #context: GatewayContext;
  /** The size of the jobs that are not stored yet, by queue. */
  readonly #pendingBytes = new Map<string, number>();
  #isClosed = false;

  constructor(context: CallerClientsContext) {
    this.#context = context;
    this.clients = new CallerClients(context);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Runs a call with the client of this caller. Rejects with the error for the caller. */
  async call<T>(
    caller: Caller,
    { queue, sendTimeout = DEFAULT_SEND_TIMEOUT_MS, signal }: Omit<QueueClientOptions, 'onError'>,
    work: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<T>,
    use: MemoryUse = 'write',
  ): Promise<T> {
    if (this.#isClosed) throw shuttingDownError();
    const client = borrowQueueClient(this.clients, caller, use, { queue, sendTimeout, signal });
    try {
      return await work(client.queue, client.tidemark);
    } catch (thrown) {
      // The caller must not be told that a client is closed, but to try another broker.
      throw this.isClosed && thrown instanceof TidemarkError ? shuttingDownError() : thrown;
    } finally {
      client.release();
    }
  }

  /** Runs `add` unless too many jobs wait for this queue. Otherwise, a full queue could take all memory of the gateway. */
  async limitPending<T>(queue: string, bytes: number, add: () => Promise<T>): Promise<T> {
    const pending = this.#pendingBytes.get(queue) ?? 0;
    const maxBytes = Math.floor(this.#context.streamMemory.maxBytes * PENDING_PART);
    if (pending > maxBytes) {
      const text = `the jobs that wait to be added to ${queue} exceed ${maxBytes} bytes (1/32 of record.streams.max.bytes); the queue may be full, so try again later`;
      throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
    }
    this.#pendingBytes.set(queue, pending + bytes);
    try {
      return await add();
    } finally {
      const left = this.#pendingBytes.get(queue)! - bytes;
      if (left === 0) this.#pendingBytes.delete(queue);
      else this.#pendingBytes.set(queue, left);
    }
  }

  /** Rejects new calls, and waits for pending ones for up to `timeoutMs`. The broker must still lead its partitions. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await settledWithin(this.#context.clock, [this.clients.close(timeoutMs)], timeoutMs + CLEANUP_MS);
  }
}
