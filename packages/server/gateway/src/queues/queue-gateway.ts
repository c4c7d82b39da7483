// What the calls and streams of QueueService share on one broker: clients for reuse, a limit for each queue, and the shutdown.
//
// Contract: a client serves one identity and one queue, so no caller gets the permissions of another, and a full queue delays no other.

import type { Caller } from '@tidemark/api';
import { settledWithin } from '@tidemark/async';
import type { Queue, Tidemark } from '@tidemark/client';
import { TidemarkError } from '@tidemark/core';
import { shuttingDownError } from '../caller-connection.ts';
import type { GatewayContext } from '../context.ts';
import { openQueueClient, type JobData, type QueueClient, type QueueClientOptions } from './queue-client.ts';

interface SharedClient {
  readonly client: QueueClient;
  calls: number;
  /** Set while the client has no calls. Keeps it from being closed. */
  endIdleTime: (() => void) | undefined;
}

export interface WorkerStream {
  /** Waits for running jobs for up to `timeoutMs`, gives the others back, and ends the stream. */
  shutDown(timeoutMs: number): Promise<void>;
}

const DEFAULT_SEND_TIMEOUT_MS = 30_000;
/** A client without calls is closed after this time in ms, or earlier if its memory is needed. */
const IDLE_MS = 60_000;
/** The part of the gateway's memory from which a queue accepts no more jobs until some are stored. */
const PENDING_PART = 1 / 16;
/** How long a shutdown waits for the cluster to store results and take jobs back, in ms. Other brokers may be stopping, too. */
const CLEANUP_MS = 3_000;

export interface QueueServiceContext extends GatewayContext {
  readonly queueGateway: QueueGateway;
}

export class QueueGateway {
  readonly #context: GatewayContext;
  readonly #clients = new Map<string, SharedClient>();
  readonly #workers = new Set<WorkerStream>();
  /** The size of the jobs that are not stored yet, by queue. */
  readonly #pendingBytes = new Map<string, number>();
  #isClosed = false;

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Runs a call with the client for this caller and queue. Rejects with the error for the caller. */
  async call<T>(
    caller: Caller,
    { queue, sendTimeout = DEFAULT_SEND_TIMEOUT_MS }: Omit<QueueClientOptions, 'onError'>,
    work: (queue: Queue<JobData>, tidemark: Tidemark) => Promise<T>,
  ): Promise<T> {
    if (this.#isClosed) throw shuttingDownError();
    const key = JSON.stringify([caller.principal, caller.host, caller.clientId, queue, sendTimeout]);
    const shared = this.#clients.get(key) ?? {
      client: openQueueClient(this.#context, caller, { queue, sendTimeout }),
      calls: 0,
      endIdleTime: undefined,
    };
    this.#clients.set(key, shared);
    shared.endIdleTime?.();
    shared.endIdleTime = undefined;
    shared.calls += 1;
    try {
      return await work(shared.client.queue, shared.client.tidemark);
    } finally {
      shared.calls -= 1;
      if (shared.calls === 0 && this.#clients.has(key)) this.#beginIdleTime(key, shared);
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
    const closing = [
      ...[...this.#clients.keys()].map((key) => this.#closeClient(key, timeoutMs)),
      ...[...this.#workers].map((worker) => worker.shutDown(timeoutMs)),
    ];
    await settledWithin(this.#context.clock, closing, timeoutMs + CLEANUP_MS);
  }

  #beginIdleTime(key: string, shared: SharedClient): void {
    const close = (): void => void this.#closeClient(key, 0);
    const timer = this.#context.clock.setTimer(IDLE_MS, close);
    const withdraw = this.#context.streamMemory.offer(close);
    shared.endIdleTime = () => {
      timer.cancel();
      withdraw();
    };
  }

  #closeClient(key: string, timeoutMs: number): Promise<void> {
    const { client, endIdleTime } = this.#clients.get(key)!;
    this.#clients.delete(key);
    endIdleTime?.();
    client.release();
    return client.close(timeoutMs);
  }
}
