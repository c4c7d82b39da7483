// The transactions that this broker coordinates, in its partitions of `__transaction_state`.

import { PeriodicTask } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import { failure, isFailure, TRANSACTIONS_TOPIC, type BrokerId, type Failure } from '@tidemark/core';
import type { LeadershipListener } from '@tidemark/replica';
import type {
  ListedTransaction,
  ProducerIdAndEpoch,
  Transaction,
  TransactionalId,
  TransactionFilter,
  TransactionReply,
  TransactionRequest,
  TransactionSettings,
  TransactionShardTypes,
} from '@tidemark/transaction';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatorOptions, KeyAdmission } from '../coordinator/coordinator-options.ts';
import { Coordinator, type CoordinatorStatus } from '../coordinator/coordinator.ts';
import { immediateResponse, type PendingResponse } from '../coordinator/pending-requests.ts';
import { CoordinatedTransactions, type CoordinatedTransactionsOptions } from './coordinated-transactions.ts';

export interface TransactionCoordinatorOptions extends CoordinatorOptions, CoordinatedTransactionsOptions {
  readonly self: BrokerId;
  readonly settings: TransactionSettings;
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expirationCheckMs: number;
  /** The metadata image that the local partitions have applied. */
  readonly image: () => MetadataImage;
}

type Type = TransactionReply['type'];
export type TransactionResponseOf<T extends Type> = Extract<
  TransactionReply,
  { readonly type: T }
>['response'];
type RequestOf<T extends Type> = WithoutRequestId<Extract<TransactionRequest, { readonly type: T }>>;

export class TransactionCoordinator {
  readonly #options: TransactionCoordinatorOptions;
  readonly #coordinator: Coordinator<TransactionShardTypes, CoordinatedTransactions>;
  #expiry: PeriodicTask | undefined;
  #admit: KeyAdmission | undefined;
  #abandonedCount = 0;

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options;
    const parts: CoordinatedTransactionsOptions = {
      ...options,
      onAbandoned: (prepared) => {
        this.#abandonedCount++;
        options.onAbandoned(prepared);
      },
    };
    this.#coordinator = new Coordinator({
      ...options,
      topic: TRANSACTIONS_TOPIC,
      keyName: 'transactional ID',
      open: (partition) => new CoordinatedTransactions(partition, parts),
    });
  }

  /** Until this is called, namespaces do not limit their transactional IDs. */
  useAdmission(admit: KeyAdmission): void {
    this.#admit = admit;
  }

  /** Call this before the replica manager opens its partitions. */
  follow(source: { followLeaderships(listener: LeadershipListener): () => void }): void {
    const { clock, expirationCheckMs, onError } = this.#options;
    this.#coordinator.follow(source);
    this.#expiry = new PeriodicTask(
      clock,
      expirationCheckMs,
      async () => {
        for (const served of this.#coordinator.partitions) await served.expire();
      },
      (cause) => onError(cause, 'removing expired transactional IDs'),
    );
  }

  /** Sends a request to the coordinator of the transactional ID, if it is this broker. */
  send<T extends Type>(request: RequestOf<T>): PendingResponse<TransactionResponseOf<T>> {
    const requested = request as unknown as WithoutRequestId<TransactionRequest>;
    const found = this.#checkAdmission(requested) ?? this.#coordinator.find(requested.transactionalId);
    return (isFailure(found) ? immediateResponse(found) : found.send(requested)) as PendingResponse<
      TransactionResponseOf<T>
    >;
  }

  describe(
    transactionalId: TransactionalId,
  ): { readonly ok: true; readonly transaction: Transaction } | Failure {
    const found = this.#coordinator.find(transactionalId);
    return isFailure(found) ? found : found.describe(transactionalId);
  }

  /**
   * All transactional IDs that this broker coordinates, as far as they are loaded. `failure` is set if some
   * are missing.
   */
  list(): { readonly transactions: readonly ListedTransaction[]; readonly failure: Failure | undefined } {
    const listed = this.#coordinator.partitions.map((served) => served.list());
    const transactions = listed.flatMap((each) => (each.ok ? [...each.transactions] : []));
    return { transactions, failure: listed.find(isFailure) };
  }

  /** See `Coordinator.offlineFailure`. */
  offlineFailure(): Failure | undefined {
    return this.#coordinator.offlineFailure();
  }

  /** Removes the selected transactional IDs, except those with an unfinished transaction. */
  async remove(isDeleted: TransactionFilter): Promise<void> {
    for (const served of this.#coordinator.partitions) await served.expire(isDeleted);
  }

  /** Returns up to `maxCount` prepared transactions whose outcome a live producer should find out now. */
  pollCheckBacks(
    maxCount: number,
    matches: (transactionalId: TransactionalId) => boolean,
  ): readonly ListedTransaction[] {
    const requested: ListedTransaction[] = [];
    for (const served of this.#coordinator.partitions) {
      if (requested.length < maxCount)
        requested.push(...served.pollCheckBacks(maxCount - requested.length, matches));
    }
    return requested;
  }

  /** Number of prepared transactions that this broker has aborted because of their age. */
  get abandonedCount(): number {
    return this.#abandonedCount;
  }

  /** See `CoordinatedTransactions.release`. `index` is a partition of `__transaction_state`. */
  async release(index: number, producer: ProducerIdAndEpoch): Promise<Failure | undefined> {
    const served = this.#coordinator.served(index);
    return served === undefined ? failure('NOT_COORDINATOR') : served.release(producer);
  }

  get status(): CoordinatorStatus {
    return this.#coordinator.status;
  }

  /** Responds to all waiting requests. Clients then look up the coordinator again. */
  async close(): Promise<void> {
    this.#coordinator.close();
    await this.#expiry?.close();
  }

  #checkAdmission({ type, transactionalId }: WithoutRequestId<TransactionRequest>): Failure | undefined {
    if (type !== 'initProducerId') return undefined;
    return this.#admit?.(transactionalId, () => {
      const described = this.describe(transactionalId);
      return !described.ok && described.error === 'TRANSACTIONAL_ID_NOT_FOUND';
    });
  }
}
