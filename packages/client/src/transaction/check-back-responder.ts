// Commits or aborts prepared transactions that their producer has left behind, as the application's
// `onPreparedTransaction` callback decides. There are two sources of such transactions:
// - At startup, the transaction of an earlier producer with the same transactional ID.
// - With `transactional.id.prefix`, "check-backs", in which a coordinator asks for the outcome of another
//   producer's transaction. This class polls all brokers for them; the coordinators decide when to ask, and
//   which producer.
//
// Contract: a decision that comes too late is reported and has no effect, because the coordinator accepts
// only the first decision.
import { fixedBackoff, retryUntilDone, sleeperUntil, unlessAborted } from '@tidemark/async';
import { TidemarkError, withNamespaceFlag } from '@tidemark/core';
import { throwFromDetail, transactionService } from '@tidemark/grpc';
import { callAllBrokers } from '../admin/call-all-brokers.ts';
import { CoordinatorCalls, transportOf } from '../group/coordinator-calls.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import {
  preparedTransactionToken,
  type OutcomeCallback,
  type PreparedOutcome,
} from './prepared-transaction.ts';
import { describeTransaction, endTransaction } from './transaction-calls.ts';
import { findTransactionCoordinator } from './transaction-coordinator-client.ts';
import { PreparedTransactionEnded } from './transaction-errors.ts';

/**
 * The interval between polls. Coordinators wait at least this long before they ask about the same transaction
 * again.
 */
const POLL = fixedBackoff(10_000);
/**
 * Maximum number of concurrent `onPreparedTransaction` calls. The limit protects the application's database,
 * which accepts a limited number of connections.
 */
const MAX_CALLBACKS = 10;

interface CheckBack extends TransactionalProducer {
  readonly preparedTimestampMs: number;
}

export interface CheckBackResponderOptions {
  readonly settings: ProducerSettings;
  readonly wiring: Wiring;
  readonly callback: OutcomeCallback | undefined;
  /**
   * Receives errors of the callback, and errors from committing or aborting a transaction in the background.
   */
  readonly onError: (error: unknown) => void;
}

export class CheckBackResponder {
  readonly #options: CheckBackResponderOptions;
  readonly #closing = new AbortController();
  /**
   * True once this producer has obtained its epoch. From then on, a prepared transaction under its ID cannot
   * belong to an earlier producer.
   */
  hasStarted = false;
  #ending: Promise<string | undefined> | undefined;
  /** Map from a transaction's token to the attempt to resolve it that is in progress. */
  readonly #responding = new Map<string, Promise<boolean>>();

  constructor(options: CheckBackResponderOptions) {
    this.#options = options;
    if (options.callback === undefined) return;
    // Start at once rather than with the first transaction. The application may be unable to read its input
    // until the offsets in the prepared transaction are committed or aborted.
    void this.#repeat(async () => (await this.#endEarlier()) === undefined);
    if (options.settings.transactionalIdPrefix !== '') void this.#repeat(() => this.#respondToOthers());
  }

  /**
   * Ends the prepared transaction of an earlier producer with this transactional ID. Rejects if its outcome
   * is unknown.
   */
  async endEarlier(): Promise<void> {
    const { transactionalId } = this.#options.settings;
    const token = await this.#endEarlier();
    if (token === undefined) return;
    const next =
      this.#options.callback === undefined
        ? `Pass onPreparedTransaction to the producer, or run \`tidemark transaction commit ${transactionalId}\` or \`abort\``
        : 'onPreparedTransaction does not know its outcome yet. Try again later';
    const text = `an earlier producer with transactional.id "${transactionalId}" has left the prepared transaction ${token}. ${next}`;
    const { namespace } = this.#options.wiring.connections;
    throw new TidemarkError('INVALID_TXN_STATE', withNamespaceFlag(namespace, text));
  }

  close(): void {
    this.#closing.abort(new TidemarkError('INVALID_TXN_STATE', 'the producer is closed'));
  }

  /**
   * Runs `attempt` periodically until it returns true or the producer is closed. Errors go to `onError`, so
   * this method never rejects.
   */
  async #repeat(attempt: () => Promise<boolean>): Promise<void> {
    const { wiring, onError } = this.#options;
    const { signal } = this.#closing;
    const sleeper = sleeperUntil(wiring.clock, signal);
    await sleeper.sleep(0);
    await retryUntilDone(sleeper, { ...POLL, random: wiring.random }, () =>
      attempt().catch((error: unknown) => {
        if (!signal.aborted) onError(error);
        return false;
      }),
    );
  }

  /**
   * Polls for the prepared transactions of other producers and starts resolving them. It does not await the
   * results, so that one slow callback does not delay other transactions.
   */
  async #respondToOthers(): Promise<boolean> {
    const { signal } = this.#closing;
    for (const checkBack of await this.#checkBacks()) {
      while (this.#responding.size >= MAX_CALLBACKS)
        await Promise.allSettled([Promise.race(this.#responding.values())]);
      if (signal.aborted) break;
      void this.#respond(checkBack).catch((error: unknown) => {
        if (!signal.aborted) this.#options.onError(error);
      });
    }
    return false;
  }

  /**
   * Tries to end the prepared transaction of an earlier producer, and returns its token if the outcome is
   * still unknown. Concurrent calls share one attempt.
   */
  #endEarlier(): Promise<string | undefined> {
    this.#ending ??= this.#findAndEnd().finally(() => {
      this.#ending = undefined;
    });
    return this.#ending;
  }

  async #findAndEnd(): Promise<string | undefined> {
    const { settings, wiring } = this.#options;
    const { transactionalId, maxBlockMs } = settings;
    const options = { deadlineMs: wiring.clock.monotonicMs() + maxBlockMs, signal: this.#closing.signal };
    const described = await describeTransaction(this.#callsFor(transactionalId), transactionalId, options);
    // Once this producer has started, a prepared transaction is its own, and the caller of
    // `prepareTransaction` decides the outcome.
    if (described?.state !== 'Prepared' || this.hasStarted) return undefined;
    const { producerId, producerEpoch, preparedTimestampMs = 0 } = described;
    const checkBack = { transactionalId, producerId, producerEpoch, preparedTimestampMs };
    return (await this.#respond(checkBack))
      ? undefined
      : preparedTransactionToken(transactionalId, checkBack);
  }

  /**
   * Polls all brokers for prepared transactions that need a decision. Brokers that fail are skipped until the
   * next poll.
   */
  async #checkBacks(): Promise<readonly CheckBack[]> {
    const { settings, wiring } = this.#options;
    const timeoutMs = settings.requestTimeoutMs;
    const checkBacks: CheckBack[] = [];
    await wiring.metadata.refreshed(timeoutMs);
    await callAllBrokers(wiring.connections, wiring.metadata.brokers, async (channel) => {
      const request = { transactionalIdPrefix: settings.transactionalIdPrefix };
      const response = await channel.unary(transactionService.PollPreparedTransactions, request, {
        timeoutMs,
      });
      throwFromDetail(response.error);
      checkBacks.push(...response.transactions);
    });
    return checkBacks;
  }

  /**
   * Asks the application for the outcome and ends the transaction. Resolves with false if the outcome is
   * unknown. Concurrent calls for the same transaction share one attempt.
   */
  #respond(checkBack: CheckBack): Promise<boolean> {
    const token = preparedTransactionToken(checkBack.transactionalId, checkBack);
    const current = this.#responding.get(token);
    if (current !== undefined) return current;
    const responding = this.#resolveAndEnd(token, checkBack).finally(() => this.#responding.delete(token));
    this.#responding.set(token, responding);
    return responding;
  }

  async #resolveAndEnd(token: string, checkBack: CheckBack): Promise<boolean> {
    const { settings, wiring, onError } = this.#options;
    const { transactionalId } = checkBack;
    const outcome = await this.#lookUpOutcome(token, checkBack);
    if (outcome !== 'commit' && outcome !== 'abort') return false;
    const commit = outcome === 'commit';
    const error = await endTransaction(this.#callsFor(transactionalId), checkBack, commit, {
      deadlineMs: wiring.clock.monotonicMs() + settings.maxBlockMs,
      signal: this.#closing.signal,
    });
    if (error !== undefined) onError(new PreparedTransactionEnded(token, commit, error));
    return true;
  }

  /**
   * Calls the application's callback, and rejects if it takes longer than `max.block.ms`. A late result is
   * ignored, and a later attempt calls the callback again.
   */
  async #lookUpOutcome(
    token: string,
    { transactionalId, preparedTimestampMs }: CheckBack,
  ): Promise<PreparedOutcome | undefined> {
    const { callback, settings, wiring } = this.#options;
    const late = new AbortController();
    const timer = wiring.clock.setTimer(settings.maxBlockMs, () => {
      const text = `onPreparedTransaction did not return within ${settings.maxBlockMs} ms (max.block.ms) for the prepared transaction ${token}. Set a timeout for its calls, for example to the database`;
      late.abort(new TidemarkError('REQUEST_TIMED_OUT', text));
    });
    try {
      const outcome = Promise.resolve(callback?.({ token, transactionalId, preparedTimestampMs }));
      return await unlessAborted(outcome, AbortSignal.any([this.#closing.signal, late.signal]));
    } finally {
      timer.cancel();
    }
  }

  #callsFor(transactionalId: string): CoordinatorCalls {
    const { settings, wiring } = this.#options;
    const { requestTimeoutMs, retryBackoff } = settings;
    return new CoordinatorCalls({
      groupId: transactionalId,
      find: findTransactionCoordinator,
      transport: transportOf(wiring),
      clock: wiring.clock,
      random: wiring.random,
      requestTimeoutMs,
      retryBackoff,
    });
  }
}
