// A job that has succeeded, as the transaction that completes it sees it. `PendingResults` renews its lock meanwhile.
import { TidemarkError, type ErrorName } from '@tidemark/core';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Acknowledger, JobContent } from './acknowledger.ts';
import type { JobReport } from './job-reporter.ts';
import type { LockedRecords } from './locked-records.ts';

/** A leader responds with INVALID_REQUEST if the job waits for its first delivery again. */
const NOT_HELD: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_INSTANCE_ID',
  'INVALID_RECORD_STATE',
  'INVALID_REQUEST',
]);

export class JobCompletion {
  /** It is aborted when the job cannot be completed any more, because it is lost, cancelled or released. */
  readonly stop = new AbortController();
  /** Resolves when the last report is stored. Reports are not part of the transaction, and must precede its event. */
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

  /** Waits until the leader of the job can store changes. A transaction would otherwise stay open in vain. */
  async confirmLock(): Promise<void> {
    if (this.stop.signal.aborted) return;
    const error = await this.#acknowledger.send(this.#locked, 'renew', { hasSucceeded: true });
    if (error !== undefined) this.stop.abort(error);
  }
}
