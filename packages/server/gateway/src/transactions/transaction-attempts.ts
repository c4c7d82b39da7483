// Commits one transaction, and starts a new attempt whenever an attempt is fenced. The package README
// explains why the transaction is committed only once.
//
// An attempt needs no local state from earlier attempts, so they may have run on other brokers.

import type { TransactionWrites } from '@tidemark/api';
import { retryOnThrow } from '@tidemark/async';
import { isTransactionLost } from '@tidemark/client/internal';
import { isFailure, TidemarkError, TRANSACTIONS_TOPIC } from '@tidemark/core';
import { logService, transactionService } from '@tidemark/grpc';
import type { CommitTransactionResponse } from '@tidemark/messages';
import { ignoreExpected, type CallLimits, type RoutedCalls } from '../routed-calls.ts';
import type { TransactionContext } from '../context.ts';
import type { TransactionIdentity, TransactionProducer } from './transaction-identity.ts';

/**
 * The transaction timeout of the first attempt. It can be short, because all records are available from the
 * start. If both this broker and the client die, the open transaction blocks readers and the partitions' next
 * owner for no longer than this.
 */
const FIRST_TIMEOUT_MS = 2_000;
const TOPIC_TIMEOUT_MS = 3_000;
/**
 * After a failed attempt, the transaction timeout is raised to at least this multiple of the time that the
 * attempt took.
 */
const TIMEOUT_FACTOR = 3;
const ABORT_TIMEOUT_MS = 1_000;
/**
 * The backoff between attempts. Concurrent calls with the same transactional ID keep fencing each other until
 * one call backs off long enough for the other call to finish.
 */
const BACKOFF = { firstMs: 20, maxMs: 2_000 };

/**
 * Signals that an attempt was fenced and should be repeated. If the call runs out of time, the client
 * receives this error, whose code is retriable.
 */
class AttemptSuperseded extends TidemarkError {
  constructor(cause: TidemarkError) {
    super('CONCURRENT_TRANSACTIONS', `the transaction was interrupted (${cause.detail}); repeat the call`, {
      cause,
    });
  }
}

export interface TransactionParts {
  readonly context: TransactionContext;
  readonly calls: RoutedCalls;
  readonly identity: TransactionIdentity;
  readonly writes: TransactionWrites;
  readonly limits: Required<CallLimits>;
}

export class TransactionAttempts {
  readonly #parts: TransactionParts;
  #timeoutMs = FIRST_TIMEOUT_MS;
  /** True if a commit request was sent and may have taken effect. */
  #isInDoubt = false;

  constructor(parts: TransactionParts) {
    this.#parts = parts;
  }

  async run(): Promise<CommitTransactionResponse> {
    const { context, calls, limits } = this.#parts;
    const topic = await context.transactionsTopic.ensure(TOPIC_TIMEOUT_MS);
    if (isFailure(topic)) throw TidemarkError.from(topic);
    const isRetriable = (error: unknown): boolean => error instanceof AttemptSuperseded;
    try {
      return await retryOnThrow(
        context.clock,
        { ...BACKOFF, ...limits, random: calls.random, isRetriable },
        () => this.#attempt(),
      );
    } catch (error) {
      // If the commit may have taken effect, report a timeout, which the client sees as UNAVAILABLE. Any
      // other status would promise that nothing was committed.
      if (!this.#isInDoubt || !(error instanceof TidemarkError)) throw error;
      const text = `the transaction may be committed (${error.message}); repeat the call to find out`;
      throw new TidemarkError('REQUEST_TIMED_OUT', text, { cause: error });
    }
  }

  async #attempt(): Promise<CommitTransactionResponse> {
    const { context, identity, writes } = this.#parts;
    const { producer, commitMetadata } = await this.#fenceEarlierAttempts();
    const { isKnown, next } = identity.lookUp(commitMetadata);
    this.#isInDoubt &&= isKnown;
    const startedMs = context.clock.monotonicMs();
    const ended = new AbortController();
    const limits = {
      ...this.#parts.limits,
      signal: AbortSignal.any([ended.signal, this.#parts.limits.signal]),
    };
    try {
      if (isKnown && (await identity.isDuplicate(producer, limits))) {
        await this.#abort(producer);
        return { duplicate: true };
      }
      const [, receipts] = await Promise.all([
        identity.addOffsets(producer, limits),
        writes.store(producer, limits),
      ]);
      this.#isInDoubt = true;
      await this.#end(producer, { commit: true, commitMetadata: next }, limits);
      identity.onCommitted();
      return { receipts };
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      ended.abort(error);
      const tookMs = context.clock.monotonicMs() - startedMs;
      this.#timeoutMs = Math.max(this.#timeoutMs, Math.ceil(TIMEOUT_FACTOR * tookMs));
      if (isTransactionLost(error)) throw new AttemptSuperseded(error);
      await this.#abort(producer);
      throw error;
    }
  }

  /**
   * Obtains a new producer epoch, which fences all earlier attempts, together with the commit history.
   * Resolves only after all earlier transactions of the ID have ended in all their partitions.
   */
  async #fenceEarlierAttempts() {
    const { context, calls, identity, limits } = this.#parts;
    const { transactionalId } = identity;
    const transactionTimeoutMs = Math.min(this.#timeoutMs, context.config.get('transaction.max.timeout.ms'));
    const { producerId, producerEpoch, commitMetadata } = await calls.callLeader(
      calls.coordinator(TRANSACTIONS_TOPIC, transactionalId),
      logService.InitProducerId,
      { transactionalId, transactionTimeoutMs, keepPreparedTxn: true },
      limits,
    );
    return { producer: { transactionalId, producerId, producerEpoch }, commitMetadata };
  }

  /**
   * Tries to abort the transaction. The request has its own deadline, so it is sent even after the call was
   * cancelled. If it fails, the transaction timeout or the client's retry aborts the transaction.
   */
  async #abort(producer: TransactionProducer): Promise<void> {
    const deadlineMs = this.#parts.context.clock.monotonicMs() + ABORT_TIMEOUT_MS;
    await this.#end(producer, { commit: false }, { deadlineMs }).catch(ignoreExpected);
  }

  async #end(
    producer: TransactionProducer,
    outcome: { readonly commit: boolean; readonly commitMetadata?: Uint8Array },
    limits: CallLimits,
  ): Promise<void> {
    const { calls } = this.#parts;
    const coordinator = calls.coordinator(TRANSACTIONS_TOPIC, producer.transactionalId);
    await calls.callLeader(
      coordinator,
      transactionService.EndTxn,
      { ...producer, ...outcome, transactionVersion: 2 },
      limits,
    );
  }
}
