// Holds the state that all QueueService calls on a broker share: the pool of in-process clients, the size of
// each queue's pending jobs, and the shutdown flag.

import {
  callerError,
  QueueGrowth,
  shuttingDownError,
  type Caller,
  type StreamUse,
  type NodeContext,
} from '@tidemark/api';
import { settledWithin } from '@tidemark/async';
import type { Queue, Tidemark } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import type { GatewayContext } from '../context.ts';
import { CallerClients, type CallerClientsContext } from './caller-clients.ts';
import { borrowQueueClient, type JobData, type QueueClientOptions } from './queue-client.ts';

export const DEFAULT_SEND_TIMEOUT_MS = 30_000;
/**
 * Fraction of the writers' memory that the pending jobs of one queue may use. Beyond this fraction, calls
 * that add jobs to the queue are rejected.
 */
const PENDING_PART = 1 / 4;
/**
 * Extra time that a shutdown allows for closing the in-process clients. The wait is bounded because the
 * brokers that these clients talk to may be stopping too.
 */
const CLEANUP_MS = 3_000;

export interface QueueServiceContext
  extends
    GatewayContext,
    Pick<
      NodeContext,
      | 'authorizer'
      | 'clusterId'
      | 'config'
      | 'imageFollowers'
      | 'metadata'
      | 'metrics'
      | 'publicCalls'
      | 'scheduler'
    > {
  readonly queueGateway: QueueGateway;
}

export class QueueGateway {
  readonly clients: CallerClients;
  readonly growth: QueueGrowth;
  readonly #context: GatewayContext;
  /** Map from queue name to the total size of the jobs that are being added but are not stored yet. */
  readonly #pendingBytes = new Map<string, number>();
  #isClosed = false;

  constructor(context: CallerClientsContext) {
    this.#context = context;
    this.clients = new CallerClients(context);
    this.growth = new QueueGrowth(context);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Runs `work` with the in-process client of the caller's identity. A rejection can be passed on to the gRPC
   * caller unchanged.
   */
  async call<T>(
    caller: Caller,
    { queue, call = { timeoutMs: DEFAULT_SEND_TIMEOUT_MS } }: Omit<QueueClientOptions, 'onError'>,
    work: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<T>,
    use: StreamUse = 'write',
  ): Promise<T> {
    if (this.#isClosed) throw shuttingDownError();
    const client = borrowQueueClient(this.clients, caller, use, { queue, call });
    try {
      return await work(client.queue, client.tidemark);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      // During a shutdown, the error may only say that the in-process client was closed. Replace it with an
      // error that tells the caller to try another broker.
      throw this.isClosed ? shuttingDownError() : callerError(thrown);
    } finally {
      client.release();
    }
  }

  /**
   * Runs `add`, or throws THROTTLING_QUOTA_EXCEEDED if too many bytes are already waiting to be added to this
   * queue. Without this limit, the calls blocked on one full queue could use all memory of the gateway.
   */
  async limitPending<T>(queue: string, bytes: number, add: () => Promise<T>): Promise<T> {
    const pending = this.#pendingBytes.get(queue) ?? 0;
    const { heapBytes, bufferBytes } = this.#context.memoryShares.data.write.limits;
    const maxBytes = Math.floor(Math.min(heapBytes, bufferBytes) * PENDING_PART);
    if (pending > maxBytes) {
      const text = `the jobs that wait to be added to ${queue} exceed ${maxBytes} bytes, a quarter of the memory for writers; the queue may be full, so try again later`;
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

  /**
   * Rejects new calls, and waits up to `timeoutMs` for pending calls. Call this method while the broker still
   * leads its partitions, so that the pending calls can finish.
   */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await settledWithin(this.#context.clock, [this.clients.close(timeoutMs)], timeoutMs + CLEANUP_MS);
  }
}
