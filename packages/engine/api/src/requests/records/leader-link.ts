// The stream on which this broker forwards the batches of all its clients to one other broker.

import { SilenceTimer } from '@tidemark/async';
import {
  failure,
  releaseBytes,
  retainBytes,
  SLOW_LINK_BYTES_PER_MS,
  unpoolBytes,
  type Clock,
  type Failure,
} from '@tidemark/core';
import {
  failureDetail,
  type ForwardedBatchOutput,
  type ForwardedResult,
  type ForwardProduceRequestOutput,
  type ForwardProduceResponse,
} from '@tidemark/messages';

/** A call of LogService.ForwardProduce. */
export interface ForwardStream {
  on(event: 'data', listener: (response: ForwardProduceResponse) => void): unknown;
  on(event: 'error', listener: (cause: unknown) => void): unknown;
  on(event: 'end', listener: () => void): unknown;
  write(request: ForwardProduceRequestOutput): unknown;
  cancel(): void;
}

export type OnResult = (result: ForwardedResult) => void;

/** Batches share a message up to this size. */
const MESSAGE_BYTES = 512 * 1024;
/** An upper bound for the numbers, tags and topic ID that accompany a batch. */
const FIELD_BYTES = 128;
/**
 * The link is closed if no result arrives in an interval of this length, although batches wait for one. A
 * large message gets the time that a slow link needs. The connection's keepalive finds a dead leader sooner.
 */
const SILENCE_MS = 15_000;

/** Returns an upper bound for the size of the batch in a message. A character takes up to three bytes. */
export function forwardedBytes({
  batch,
  principal,
  host,
  clientId,
  traceparent,
  transactionalId,
}: ForwardedBatchOutput): number {
  const characters =
    principal.length + host.length + clientId.length + traceparent.length + transactionalId.length;
  return batch.length + FIELD_BYTES + 3 * characters;
}

export class LeaderLink {
  readonly address: string;
  readonly #clock: Clock;
  readonly #messageBytes: number;
  readonly #stream: ForwardStream;
  readonly #pending = new Map<
    number,
    { readonly batch: ForwardedBatchOutput; readonly onResult: OnResult }
  >();
  #unsent: ForwardedBatchOutput[] = [];
  #unsentBytes = 0;
  #watchdog: SilenceTimer | undefined;
  #isClosed = false;

  constructor(clock: Clock, address: string, stream: ForwardStream, maxRequestBytes: number) {
    this.#messageBytes = Math.min(MESSAGE_BYTES, maxRequestBytes);
    this.address = address;
    this.#clock = clock;
    this.#stream = stream;
    stream.on('data', ({ results = [] }) => {
      this.#watchdog?.heard();
      for (const result of results) this.#settle(result.correlationId!, result);
    });
    stream.on('error', (cause) =>
      this.close(cause instanceof Error ? cause.message : 'the stream has failed'),
    );
    stream.on('end', () => this.close('it has ended the stream'));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Queues a batch, which is sent by the next `flush` at the latest. The link retains the batch's pooled
   * buffer until it calls `onResult`.
   */
  add(batch: ForwardedBatchOutput, onResult: OnResult): void {
    const bytes = forwardedBytes(batch);
    retainBytes(batch.batch);
    this.#pending.set(batch.correlationId, { batch, onResult });
    if (this.#unsentBytes + bytes > this.#messageBytes) this.flush();
    this.#unsent.push(batch);
    this.#unsentBytes += bytes;
  }

  flush(): void {
    if (this.#unsent.length === 0 || this.#isClosed) return;
    const batches = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    this.#watchdog ??= this.#watch();
    this.#stream.write({ batches });
  }

  /** Stops waiting for the batches for which `check` returns an error. They may still be appended. */
  abandon(check: (batch: ForwardedBatchOutput) => Failure | undefined): void {
    for (const [correlationId, { batch }] of this.#pending) {
      const failed = check(batch);
      if (failed === undefined) continue;
      // The stream may not have copied the batch yet, so its buffer must not be reused.
      unpoolBytes(batch.batch);
      this.#settle(correlationId, { error: failureDetail(failed) });
    }
  }

  close(cause: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#watchdog?.cancel();
    this.#stream.cancel();
    this.abandon(() => failure('NETWORK_EXCEPTION', `the partition's leader has not responded: ${cause}`));
  }

  #settle(correlationId: number, result: ForwardedResult): void {
    const pending = this.#pending.get(correlationId);
    if (pending === undefined) return;
    this.#pending.delete(correlationId);
    releaseBytes(pending.batch.batch);
    pending.onResult(result);
  }

  /** Returns an upper bound for the total size of the batches in the oldest unanswered message. */
  #oldestMessageBytes(): number {
    let bytes = 0;
    for (const { batch } of this.#pending.values()) {
      bytes += batch.batch.length;
      if (bytes >= this.#messageBytes) break;
    }
    return bytes;
  }

  #watch(): SilenceTimer {
    return new SilenceTimer({
      clock: this.#clock,
      intervalMs: () => Math.max(SILENCE_MS, Math.ceil(this.#oldestMessageBytes() / SLOW_LINK_BYTES_PER_MS)),
      onCheck: () => {
        if (this.#pending.size > 0) return;
        this.#watchdog?.cancel();
        this.#watchdog = undefined;
      },
      onLost: () => this.close(`it was silent for at least ${SILENCE_MS} ms`),
    });
  }
}
