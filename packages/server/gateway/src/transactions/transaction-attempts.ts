// Commits one transaction, in as many attempts as it needs. The README of this package has the safety argument.
//
// Contract: an attempt keeps nothing from earlier ones, so it does not matter on which brokers those have run.

import type { TransactionWrites } from '@tidemark/api';
import { retryOnThrow } from '@tidemark/async';
import { isFailure, TidemarkError, TRANSACTIONS_TOPIC, type ErrorName } from '@tidemark/core';
import { logService, transactionService } from '@tidemark/grpc';
import type { CommitTransactionResponse } from '@tidemark/messages';
import {
  ignoreExpected,
  type CallLimits,
  type RoutedCalls,
  type TransactionContext,
} from './routed-calls.ts';
import type { TransactionIdentity, TransactionProducer } from './transaction-identity.ts';

/**
 * An attempt has all its records from the start, so its timeout can be short. If both this broker and the client
 * die, readers and the next owner of the partitions wait no longer than this.
 */
const FIRST_TIMEOUT_MS = 2_000;
const TOPIC_TIMEOUT_MS = 3_000;
/** After a slow attempt, the next one may take this many times as long. */
const TIMEOUT_FACTOR = 3;
const ABORT_TIMEOUT_MS = 1_000;
/** Concurrent attempts fence each other, until the backoff of one is long enough for the other to finish. */
const BACKOFF = { firstMs: 20, maxMs: 2_000 };

/** The attempt has lost its epoch to another attempt or to its timeout. */
const SUPERSEDED: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'PRODUCER_FENCED',
  'TRANSACTION_ABORTABLE',
  'UNKNOWN_PRODUCER_ID',
]);

/** It is retriable for the client, too. */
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
  /** A commit was sent, and no response has told its outcome yet. */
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
      // Every status but UNAVAILABLE promises that this call has committed nothing.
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
        writes.store(producer, limits.signal),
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
      if (SUPERSEDED.has(error.error)) throw new AttemptSuperseded(error);
      await this.#abort(producer);
      throw error;
    }
  }

  /** Resolves when all earlier transactions of the ID have ended in all their partitions. */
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

  /** This also runs after the call was cancelled. If it fails, the timeout or a retry ends the transaction. */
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
