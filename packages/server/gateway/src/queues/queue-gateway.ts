// What the calls and streams of QueueService share on one broker: clients for reuse, a limit for each queue, and the shutdown.

import type { Caller, MemoryUse } from '@tidemark/api';
import { settledWithin } from '@tidemark/async';
import type { Queue, Tidemark } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { shuttingDownError } from '../caller-connection.ts';
import type { GatewayContext } from '../context.ts';
import { CallerClients } from './caller-clients.ts';
import { borrowQueueClient, type JobData, type QueueClientOptions } from './queue-client.ts';

export interface WorkerStream {
  /** Waits for running jobs for up to `timeoutMs`, gives the others back, and ends the stream. */
  shutDown(timeoutMs: number): Promise<void>;
}

const DEFAULT_SEND_TIMEOUT_MS = 30_000;
/** The part of the gateway's memory from which a queue accepts no more jobs until some are stored. */
const PENDING_PART = 1 / 16;
/** How long a shutdown waits for the cluster to store results and take jobs back, in ms. Other brokers may be stopping, too. */
const CLEANUP_MS = 3_000;

export interface QueueServiceContext extends GatewayContext {
  readonly queueGateway: QueueGateway;
}

export class QueueGateway {
  readonly clients: CallerClients;
  readonly #context: GatewayContext;
  readonly #workers = new Set<WorkerStream>();
  /** The size of the jobs that are not stored yet, by queue. */
  readonly #pendingBytes = new Map<string, number>();
  #isClosed = false;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.clients = new CallerClients(context);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Runs a call with the client of this caller. Rejects with the error for the caller. */
  async call<T>(
    caller: Caller,
    { queue, sendTimeout = DEFAULT_SEND_TIMEOUT_MS }: Omit<QueueClientOptions, 'onError'>,
    work: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<T>,
    use: MemoryUse = 'write',
  ): Promise<T> {
    if (this.#isClosed) throw shuttingDownError();
    const client = borrowQueueClient(this.clients, caller, use, { queue, sendTimeout });
    try {
      return await work(client.queue, client.tidemark);
    } finally {
      client.release();
    }
  }

  /** Runs `add` unless too many jobs wait for this queue. Otherwise, a full queue could take all memory of the gateway. */
  async limitPending<T>(queue: string, bytes: number, add: () => Promise<T>): Promise<T> {
    const pending = this.#pendingBytes.get(queue) ?? 0;
    const maxBytes = Math.floor(this.#context.streamMemory.maxBytes * PENDING_PART);
    if (pending > maxBytes) {
      const text = `the jobs that wait to be added to ${queue} exceed ${maxBytes} bytes (1/16 of record.streams.max.bytes); the queue may be full, so try again later`;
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

  /** Returns the function that removes the worker. Throws the error for the caller during a shutdown. */
  addWorker(worker: WorkerStream): () => void {
    if (this.#isClosed) throw shuttingDownError();
    this.#workers.add(worker);
    return () => void this.#workers.delete(worker);
  }

  /**
   * Rejects new calls, and waits for pending calls and running jobs for up to `timeoutMs`. The broker must still serve its partitions, or else
   * results could not be stored, and jobs could not be given back.
   */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    const { clock } = this.#context;
    const endMs = clock.monotonicMs() + timeoutMs;
    const leftMs = (afterMs: number): number => Math.max(0, Math.ceil(endMs + afterMs - clock.monotonicMs()));
    // The workers end first, because they store their results with the shared clients.
    const workers = [...this.#workers].map((worker) => worker.shutDown(timeoutMs));
    await settledWithin(clock, workers, leftMs(CLEANUP_MS));
    await settledWithin(clock, [this.clients.close(leftMs(0))], leftMs(CLEANUP_MS));
  }
}
