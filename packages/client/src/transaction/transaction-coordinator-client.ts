// Requests of a transactional producer to the coordinator of its transactional ID. Retriable errors are
// retried until the deadline.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { errorFromDetail, logService, throwFromDetail, transactionService } from '@tidemark/grpc';
import {
  CoordinatorCalls,
  transportOf,
  type CoordinatorCallOptions,
  type FindCoordinator,
} from '../group/coordinator-calls.ts';
import type { ProducerId } from '../producer/producer-identity.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';

export const findTransactionCoordinator: FindCoordinator = async (
  transport,
  address,
  transactionalId,
  options,
) => {
  const method = transactionService.FindTransactionCoordinators;
  const request = { transactionalIds: [transactionalId] };
  return (await transport.unary(address, method, request, options)).coordinators[0];
};

/**
 * Errors which prove that a request had no effect. After any other error, a commit request may still have
 * been carried out.
 */
const NOT_CARRIED_OUT: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'CONCURRENT_TRANSACTIONS',
  'COORDINATOR_LOAD_IN_PROGRESS',
]);

/** The coordinator's decision, or its non-retriable error. */
export interface EndTxnResult {
  readonly next: ProducerId;
  readonly error: TidemarkError | undefined;
  /**
   * True if the request was retried after an attempt with an unknown outcome, which may have taken effect.
   */
  readonly isRepeated: boolean;
}

export class TransactionCoordinatorClient {
  readonly #settings: ProducerSettings;
  readonly #wiring: Wiring;
  readonly #calls: CoordinatorCalls;
  readonly #closing = new AbortController();
  #isRepeated = false;

  constructor(settings: ProducerSettings, wiring: Wiring) {
    const { transactionalId, requestTimeoutMs, retryBackoff } = settings;
    const { clock, random } = wiring;
    this.#settings = settings;
    this.#wiring = wiring;
    this.#calls = new CoordinatorCalls({
      groupId: transactionalId,
      find: findTransactionCoordinator,
      transport: transportOf(wiring),
      clock,
      random,
      requestTimeoutMs,
      retryBackoff,
      onProblem: ({ error }) => {
        this.#isRepeated ||= !NOT_CARRIED_OUT.has(error);
      },
    });
  }

  /**
   * Fences earlier producers of the transactional ID and waits until their open transaction is aborted.
   * `current` is the ID of a producer that continues after an error. Rejects with PRODUCER_FENCED if another
   * producer has replaced it, and with INVALID_TXN_STATE if there is a prepared transaction.
   */
  async init(current: ProducerId | undefined): Promise<ProducerId> {
    const {
      transactionalId,
      transactionTimeoutMs,
      transactionSessionMs: sessionTimeoutMs = 0,
    } = this.#settings;
    const request = {
      transactionalId,
      transactionTimeoutMs,
      sessionTimeoutMs,
      ...current,
      keepPreparedTxn: true,
    };
    const response = await this.#calls.call(logService.InitProducerId, () => request, this.#callOptions);
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    return { producerId: response.producerId, producerEpoch: response.producerEpoch };
  }

  /**
   * Resolves with the time of the preparation. After a retriable error at the deadline, the transaction may
   * be prepared.
   */
  async prepare(current: ProducerId): Promise<number> {
    const request = { transactionalId: this.#settings.transactionalId, ...current };
    const response = await this.#calls.call(transactionService.PrepareTxn, () => request, this.#callOptions);
    throwFromDetail(response.error);
    return response.preparedTimestampMs;
  }

  /**
   * Commits or aborts the transaction. Rejects with a retriable error at the deadline; the outcome is then
   * unknown, and the same call can be repeated.
   */
  async end(current: ProducerId, commit: boolean): Promise<EndTxnResult> {
    const { transactionalId } = this.#settings;
    const request = { transactionalId, ...current, commit, transactionVersion: 2 };
    this.#isRepeated = false;
    const response = await this.#calls.call(transactionService.EndTxn, () => request, this.#callOptions);
    const { producerId, producerEpoch } = response;
    return {
      next: { producerId, producerEpoch },
      error: errorFromDetail(response.error),
      isRepeated: this.#isRepeated,
    };
  }

  /**
   * Renews the producer's session, or ends it if `leaving` is true. Errors are ignored: if the session has
   * expired, the next record or the commit fails.
   */
  async heartbeat(current: ProducerId, leaving: boolean, retryMs: number): Promise<void> {
    const { transactionalId, requestTimeoutMs } = this.#settings;
    const request = { transactionalId, ...current, leaving };
    const options = {
      deadlineMs: this.#wiring.clock.monotonicMs() + retryMs,
      // A regular heartbeat gets the full request timeout, because on a slow link it renews the session even
      // if its response is late.
      timeoutMs: leaving ? retryMs : requestTimeoutMs,
      signal: this.#closing.signal,
    };
    await Promise.allSettled([this.#calls.call(transactionService.TxnHeartbeat, () => request, options)]);
  }

  /** Rejects calls that are in progress. */
  close(): void {
    this.#closing.abort(new TidemarkError('INVALID_TXN_STATE', 'the producer is closed'));
  }

  get #callOptions(): CoordinatorCallOptions {
    const deadlineMs = this.#wiring.clock.monotonicMs() + this.#settings.maxBlockMs;
    return { deadlineMs, signal: this.#closing.signal };
  }
}
