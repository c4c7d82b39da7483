// The handle with which a transaction completes a job whose handler has succeeded. `PendingResults` keeps
// renewing the job's lock until the commit.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Acknowledger, JobContent } from './acknowledger.ts';
import type { JobReport } from './job-reporter.ts';
import type { LockedRecords } from './locked-records.ts';

/**
 * Errors that mean this worker no longer holds the job. A leader returns INVALID_REQUEST if the job was reset
 * to never having been delivered.
 */
const NOT_HELD: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_INSTANCE_ID',
  'INVALID_RECORD_STATE',
  'INVALID_REQUEST',
]);

export class JobCompletion {
  /** Aborted when the job can no longer be completed, because it was lost, cancelled or released. */
  readonly stop = new AbortController();
  /**
   * Resolves when the last progress and log lines are stored. They are not part of the transaction, and must
   * reach the event log before the `completed` event.
   */
  readonly reported: Promise<unknown> | undefined;
  readonly #acknowledger: Acknowledger;
  readonly #locked: LockedRecords;
  readonly #result: Uint8Array | undefined;

  constructor(
    acknowledger: Acknowledger,
    locked: LockedRecords,
    result: Uint8Array | undefined,
    lastReport: JobReport | undefined,
  ) {
    this.#acknowledger = acknowledger;
    this.#locked = locked;
    this.#result = result;
    this.reported = lastReport && acknowledger.send(locked, 'report', { content: lastReport });
  }

  /** Accepts the job in an open transaction. After an abort, the worker has its lock again. */
  async acceptIn(transaction: TransactionalProducer, { logs, successorIds }: JobContent): Promise<void> {
    try {
      await this.#acknowledger.complete(
        this.#locked,
        { result: this.#result, logs, successorIds },
        transaction,
      );
    } catch (error) {
      if (error instanceof TidemarkError && NOT_HELD.has(error.error)) this.stop.abort(error);
      throw error;
    }
  }

  /** Throws THROTTLING_QUOTA_EXCEEDED if the result has to wait for a quota. */
  requireQuota(): void {
    const error = this.#result && this.#acknowledger.throttledBy(this.#locked);
    if (error !== undefined) throw error;
  }

  blocked(error: TidemarkError): void {
    this.#locked.blockedBy = error;
  }

  /**
   * Renews the lock before a commit is retried. The renewal returns only when the job's leader can store
   * changes, so no transaction is left open while that leader is unavailable.
   */
  async confirmLock(): Promise<void> {
    if (this.stop.signal.aborted) return;
    const error = await this.#acknowledger.send(this.#locked, 'renew', { hasSucceeded: true });
    if (error !== undefined) this.stop.abort(error);
  }
}
