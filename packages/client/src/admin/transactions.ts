// Implements `admin.transactions`. Requests go to the coordinator of the transactional ID, except for the
// list, which is collected from all brokers.
import { TidemarkError } from '@tidemark/core';
import {
  errorFromDetail,
  logService,
  recordService,
  throwFromDetail,
  transactionService,
} from '@tidemark/grpc';
import type { CommitTransactionRequest } from '@tidemark/messages';
import { CoordinatorCalls, transportOf } from '../group/coordinator-calls.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { describeTransaction, endTransaction } from '../transaction/transaction-calls.ts';
import { findTransactionCoordinator } from '../transaction/transaction-coordinator-client.ts';
import type { AdminContext } from './admin-context.ts';
import type { UnreachableBroker } from './admin-types.ts';
import { callAllBrokers } from './call-all-brokers.ts';

type TransactionStateName =
  | 'Empty'
  | 'Ongoing'
  | 'Prepared'
  | 'PrepareCommit'
  | 'PrepareAbort'
  | 'CompleteCommit'
  | 'CompleteAbort'
  | (string & {});

export interface TransactionFilter {
  readonly states?: readonly TransactionStateName[];
  /** Only transactions that have been open for longer than this. */
  readonly minDurationMs?: number;
}

export interface TransactionListing {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly state: TransactionStateName;
  /**
   * When the transaction began, in milliseconds since the Unix epoch. Set only while it is open or being
   * completed.
   */
  readonly startTimestampMs?: number | undefined;
  /**
   * When the transaction was prepared, in milliseconds since the Unix epoch. Set only in the state Prepared.
   */
  readonly preparedTimestampMs?: number | undefined;
  /** Node ID of the broker that reported the transaction. */
  readonly coordinatorId: number;
}

export interface TransactionList {
  readonly transactions: readonly TransactionListing[];
  /** Brokers that failed to respond or reported an error. Their transactions may be missing above. */
  readonly incomplete: readonly UnreachableBroker[];
}

export interface TransactionInfo extends TransactionListing {
  readonly producerEpoch: number;
  /** `transaction.timeout.ms` of the producer. */
  readonly timeoutMs: number;
  /** When the latest transaction began, even if it has completed. -1 if there was none yet. */
  readonly startTimestampMs: number;
  /** Partitions of the open transaction. */
  readonly partitions: readonly TopicPartition[];
}

/** The fields that distinguish a transaction from later transactions with the same transactional ID. */
export type ExpectedTransaction = Pick<TransactionInfo, 'producerEpoch' | 'startTimestampMs' | 'state'>;

/**
 * The transactions of producers.
 *
 * @example
 * const { transactions } = await admin.transactions.list({ states: ['Ongoing'], minDurationMs: 600_000 });
 * for (const { transactionalId } of transactions) await admin.transactions.abort(transactionalId);
 */
export class TransactionCalls {
  readonly #context: AdminContext;

  /** @internal */
  constructor(context: AdminContext) {
    this.#context = context;
  }

  /** @internal */
  commitNumbered(request: CommitTransactionRequest): Promise<{ readonly duplicate: boolean }> {
    return this.#context.any.change(recordService.CommitTransaction, request);
  }

  /**
   * Lists the transactional IDs of all brokers. `timeoutMs` applies to each broker. Brokers that fail are
   * listed in `incomplete`.
   */
  async list(
    { states = [], minDurationMs = 0 }: TransactionFilter = {},
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<TransactionList> {
    const brokers = await this.#context.brokers();
    const transactions: TransactionListing[] = [];
    const request = { states: [...states], minDurationMs };
    const incomplete = await callAllBrokers(
      this.#context.wiring.connections,
      brokers,
      async (channel, brokerId) => {
        const response = await channel.unary(transactionService.ListTransactions, request, { timeoutMs });
        for (const each of response.transactions) {
          const { transactionalId, state, startTimestampMs, preparedTimestampMs, producerId } = each;
          transactions.push({
            transactionalId,
            state,
            startTimestampMs,
            preparedTimestampMs,
            producerId,
            coordinatorId: brokerId,
          });
        }
        throwFromDetail(response.error);
      },
    );
    transactions.sort((one, other) => (one.transactionalId < other.transactionalId ? -1 : 1));
    return { transactions, incomplete };
  }

  /** Describes the current or last transaction of a transactional ID. Throws TRANSACTIONAL_ID_NOT_FOUND. */
  async describe(transactionalId: string): Promise<TransactionInfo> {
    const calls = this.#callsFor(transactionalId);
    const described = await describeTransaction(calls, transactionalId, this.#untilDeadline);
    if (described === undefined) {
      const text = `there is no transactional ID ${transactionalId}`;
      throw new TidemarkError('TRANSACTIONAL_ID_NOT_FOUND', text);
    }
    const { state, producerId, producerEpoch, timeoutMs, partitions } = described;
    const { startTimestampMs, preparedTimestampMs } = described;
    return {
      transactionalId,
      state,
      producerId,
      producerEpoch,
      timeoutMs,
      partitions,
      startTimestampMs,
      preparedTimestampMs,
      coordinatorId: calls.coordinator?.nodeId ?? -1,
    };
  }

  /**
   * Describes results of `list`, in order, with one request to each coordinator and no retries. `timeoutMs`
   * applies to each.
   */
  async describeListed(
    listed: readonly TransactionListing[],
    { timeoutMs = this.#context.settings.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<readonly (TransactionInfo | TidemarkError)[]> {
    const brokers = await this.#context.brokers();
    const found = new Map<string, TransactionInfo | TidemarkError>();
    const failed = await callAllBrokers(
      this.#context.wiring.connections,
      brokers,
      async (channel, coordinatorId) => {
        const transactionalIds = listed
          .filter((each) => each.coordinatorId === coordinatorId)
          .map(({ transactionalId }) => transactionalId);
        if (transactionalIds.length === 0) return;
        const response = await channel.unary(
          transactionService.DescribeTransactions,
          { transactionalIds },
          { timeoutMs },
        );
        for (const { error, ...info } of response.transactions)
          found.set(info.transactionalId, errorFromDetail(error) ?? { ...info, coordinatorId });
      },
    );
    return listed.map(
      ({ transactionalId, coordinatorId }) =>
        found.get(transactionalId) ??
        failed.find(({ brokerId }) => brokerId === coordinatorId)?.error ??
        new TidemarkError('COORDINATOR_NOT_AVAILABLE', `broker ${coordinatorId} has left the cluster`),
    );
  }

  /**
   * Aborts the open transaction of a transactional ID and fences its producer, which then has to be
   * restarted. If the transaction is prepared, its producer can continue. Throws TRANSACTIONAL_ID_NOT_FOUND,
   * or INVALID_TXN_STATE if no transaction is open or it is not the `expected` one.
   */
  async abort(transactionalId: string, expected?: ExpectedTransaction): Promise<void> {
    const { state, timeoutMs, producerId, producerEpoch } = await this.#current(transactionalId, expected);
    if (state !== 'Ongoing' && state !== 'Prepared') {
      const outcome = /Commit$/.test(state) ? 'committed' : /Abort$/.test(state) ? 'aborted' : undefined;
      const last = outcome === undefined ? '' : `. Its last transaction was ${outcome}`;
      const text = `${transactionalId} has no open transaction (state ${state})${last}`;
      throw new TidemarkError('INVALID_TXN_STATE', text);
    }
    const calls = this.#callsFor(transactionalId);
    // Fails if the producer has ended the transaction in the meantime.
    const open = { transactionalId, producerId, producerEpoch };
    const error = await endTransaction(calls, open, false, this.#untilDeadline);
    if (error !== undefined) throw error;
    // The producer of a prepared transaction need not be fenced, because its application finds out about the
    // abort anyway.
    if (state === 'Prepared') return;
    // Fence the producer by initializing a new producer with the same transactional ID.
    const response = await calls.call(
      logService.InitProducerId,
      () => ({ transactionalId, transactionTimeoutMs: timeoutMs }),
      this.#untilDeadline,
    );
    throwFromDetail(response.error);
  }

  /**
   * Commits a prepared transaction whose application cannot do it any more. First make sure that the
   * application has committed its part. Throws INVALID_TXN_STATE if the transaction is not prepared, or not
   * the `expected` one.
   */
  async commit(transactionalId: string, expected?: ExpectedTransaction): Promise<void> {
    const { state, producerId, producerEpoch } = await this.#current(transactionalId, expected);
    if (state !== 'Prepared') {
      const text = `the transaction of ${transactionalId} is in state ${state}. Only prepared transactions can be committed without their producer, because records may be missing in others`;
      throw new TidemarkError('INVALID_TXN_STATE', text);
    }
    const prepared = { transactionalId, producerId, producerEpoch };
    const calls = this.#callsFor(transactionalId);
    const error = await endTransaction(calls, prepared, true, this.#untilDeadline);
    if (error !== undefined) throw error;
  }

  async #current(
    transactionalId: string,
    expected: ExpectedTransaction | undefined,
  ): Promise<TransactionInfo> {
    const info = await this.describe(transactionalId);
    const fields = ['producerEpoch', 'startTimestampMs', 'state'] as const;
    if (expected === undefined || fields.every((field) => info[field] === expected[field])) return info;
    const text = `the transaction of ${transactionalId} has changed or ended in the meantime, and was left as it is: check the current one (state ${info.state})`;
    throw new TidemarkError('INVALID_TXN_STATE', text);
  }

  get #untilDeadline(): { readonly deadlineMs: number } {
    return { deadlineMs: this.#context.wiring.clock.monotonicMs() + this.#context.settings.apiTimeoutMs };
  }

  #callsFor(transactionalId: string): CoordinatorCalls {
    const { clock, random } = this.#context.wiring;
    const { requestTimeoutMs, retryBackoff } = this.#context.settings;
    const transport = transportOf(this.#context.wiring);
    return new CoordinatorCalls({
      groupId: transactionalId,
      find: findTransactionCoordinator,
      transport,
      clock,
      random,
      requestTimeoutMs,
      retryBackoff,
    });
  }
}
