// Takes, describes and verifies the backups in the bucket of a cluster. A broker does the work, so the client
// needs no credentials for the bucket.
import { randomUUID } from 'node:crypto';
import { retryOnThrow } from '@tidemark/async';
import { TidemarkError, type ErrorName } from '@tidemark/core';
import { adminService, errorFromDetail } from '@tidemark/grpc';
import type { AdminContext } from './admin-context.ts';

/** A topic, a queue with all its topics, or one kind of state of the cluster. */
export interface BackupPart {
  /**
   * The parts of the type `cluster` are definitions, passwords, offsets, job states, schedules and
   * transactions.
   */
  readonly type: 'cluster' | 'queue' | 'topic';
  /** The full name of the part, including its namespace. */
  readonly name: string;
  /**
   * How well the latest backup covers this part:
   * - `current`: the backup contains the part and is not older than `goalMs`.
   * - `pending`: the part is newer than the backup, and the next backup is not overdue.
   * - `excluded`: an operator has excluded the part's records.
   * - `overdue`: the backup is older than `goalMs`.
   * - `held-back`: the part depends on an offline partition, so it keeps its state from an earlier backup.
   * - `missing`: backups lack the part until an operator changes a setting, or `verify` found its copy
   *   damaged.
   */
  readonly state: 'current' | 'excluded' | 'held-back' | 'missing' | 'overdue' | 'pending';
  /** The age of the part's oldest partition in the latest backup, or -1 if the backup lacks the part. */
  readonly ageMs: number;
  /** The cause of any state but `current`. */
  readonly detail: string;
}

/** What a restore would bring back now. */
export interface BackupStatus {
  /** The ID of the latest backup. Empty if there is none. */
  readonly backup: string;
  /** The ID of the latest backup in which no part is `held-back`. Empty if there is no such backup. */
  readonly wholeBackup: string;
  /** The intended time between two backups. */
  readonly intervalMs: number;
  /** A part is overdue above this age. */
  readonly goalMs: number;
  /** The parts of the cluster, and then its topics and queues by name. */
  readonly parts: readonly BackupPart[];
}

/** The result of reading a whole backup. */
export interface BackupVerification {
  /** The ID of the backup. */
  readonly backup: string;
  /** The size of the records and states that were read. */
  readonly sizeBytes: number;
  /** The backup can be restored if this is 0. */
  readonly problemCount: number;
  /** The first 100 problems. */
  readonly problems: readonly string[];
  /** The parts that the backup lacks, or has from an earlier moment. */
  readonly warnings: readonly string[];
}

interface RoutedResponse {
  readonly error: Parameters<typeof errorFromDetail>[0];
  readonly brokerId: number;
}

const BROKER_IS_GONE: readonly ErrorName[] = [
  'BROKER_NOT_AVAILABLE',
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
];

/**
 * The backups in the bucket of the cluster. All calls reject with INVALID_CONFIG if there is no bucket.
 * `create` and `verify` take as long as their work, and begin again on another broker if theirs fails.
 *
 * @example
 * const { parts } = await admin.backups.create();
 * for (const { name, state } of parts) console.log(name, state);
 */
export class BackupCalls {
  readonly #context: AdminContext;

  /** @internal */
  constructor(context: AdminContext) {
    this.#context = context;
  }

  /**
   * Takes a backup, and resolves when it is in the bucket. Its `current` parts have everything that was
   * acknowledged before the call. `onWaiting` is told from time to time what the backup waits for. Rejects
   * with KAFKA_STORAGE_ERROR if several attempts fail.
   */
  async create(options: { readonly onWaiting?: (cause: string) => void } = {}): Promise<BackupStatus> {
    const request = this.#repeatedRequest();
    for (;;) {
      const { status, detail } = await this.#call((brokerId) =>
        this.#context.any.readFromBroker(brokerId, adminService.CreateBackup, request),
      );
      if (status !== null) return status as BackupStatus;
      if (detail !== '') options.onWaiting?.(detail);
    }
  }

  /** Returns the age of each part in the latest backup, and names the missing parts. */
  async status(): Promise<BackupStatus> {
    const { status } = await this.#call((brokerId) =>
      this.#context.any.readFromBroker(brokerId, adminService.DescribeBackup, {}),
    );
    return status as BackupStatus;
  }

  /**
   * Downloads and checks everything that the restore of a backup needs. The default is the latest backup of
   * this cluster. Damage is part of the result. Rejects with RESOURCE_NOT_FOUND if there is no such backup,
   * and with KAFKA_STORAGE_ERROR if the store is down.
   */
  async verify(
    options: { readonly backup?: string | undefined; readonly sourceCluster?: string | undefined } = {},
  ): Promise<BackupVerification> {
    const { backup = '', sourceCluster = '' } = options;
    const request = { ...this.#repeatedRequest(), backup, sourceCluster };
    for (;;) {
      const { verification } = await this.#call((brokerId) =>
        this.#context.any.readFromBroker(brokerId, adminService.VerifyBackup, request),
      );
      if (verification !== null) return verification;
    }
  }

  /**
   * Takes a backup, and then deletes the backups of earlier clusters that had the ID `sourceCluster`
   * (default: the ID of this cluster). Resolves with the deleted folders.
   *
   * If the new backup may lack data that the old backups contain, the call deletes nothing and rejects with
   * POLICY_VIOLATION. To delete them anyway, pass the IDs from the error message as `acceptedLosses`.
   */
  async prune(
    options: {
      readonly sourceCluster?: string | undefined;
      readonly acceptedLosses?: readonly string[] | undefined;
      readonly onWaiting?: (cause: string) => void;
    } = {},
  ): Promise<readonly string[]> {
    const { sourceCluster = '', acceptedLosses = [] } = options;
    const request = { ...this.#repeatedRequest(), sourceCluster, acceptedLosses: [...acceptedLosses] };
    for (;;) {
      const { isRunning, detail, deletedFolders } = await this.#call((brokerId) =>
        this.#context.any.readFromBroker(brokerId, adminService.PruneBackups, request),
      );
      if (!isRunning) return deletedFolders;
      if (detail !== '') options.onWaiting?.(detail);
    }
  }

  #repeatedRequest(): { readonly requestId: string; readonly maxWaitMs: number } {
    return { requestId: randomUUID(), maxWaitMs: Math.ceil(this.#context.settings.requestTimeoutMs / 2) };
  }

  /**
   * Sends a request to the broker that takes the backups. It tries the first active broker, and follows the
   * redirect if the response names a different broker.
   */
  #call<R extends RoutedResponse>(send: (brokerId: number) => Promise<R>): Promise<R> {
    const { any, settings, wiring } = this.#context;
    const isRetriable = (error: unknown): boolean =>
      error instanceof TidemarkError && BROKER_IS_GONE.includes(error.error);
    const policy = { ...settings.retryBackoff, timeoutMs: settings.apiTimeoutMs, isRetriable };
    return retryOnThrow(wiring.clock, policy, async () => {
      let brokerId = await any.firstActiveBroker();
      let response = await send(brokerId);
      if (response.error === null && response.brokerId !== brokerId)
        response = await send((brokerId = response.brokerId));
      if (response.error !== null) throw errorFromDetail(response.error)!;
      if (response.brokerId === brokerId) return response;
      throw new TidemarkError('BROKER_NOT_AVAILABLE', 'another broker is taking over the backups');
    });
  }
}
