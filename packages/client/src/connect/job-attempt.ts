// What a handler can write during one attempt of its job.
import { errorMessageOf } from '../handler-outcome.ts';
import type { ShareRecord } from '../queue/share-record.ts';
import { encodeProgress } from './job-content.ts';
import { TransactionBuffer } from './transaction-buffer.ts';

type LockedJob = Pick<ShareRecord<unknown, unknown>, 'report'>;

/**
 * Collects the progress, log lines and transaction of one attempt. It is separate from `QueueJob` so that
 * keeping it does not keep the job's decoded data in memory.
 */
export class JobAttempt {
  readonly #job: LockedJob;
  #transaction: TransactionBuffer | undefined;
  #hasEnded = false;

  constructor(job: LockedJob) {
    this.#job = job;
  }

  get transaction(): TransactionBuffer {
    this.#transaction ??= new TransactionBuffer();
    if (this.#hasEnded) this.#transaction.end();
    return this.#transaction;
  }

  /** Reports progress. Throws INVALID_REQUEST if the value is not JSON or exceeds 4 KiB. */
  progress(progress: unknown): void {
    const encoded = encodeProgress(progress);
    if (!this.#hasEnded) this.#job.report({ progress: encoded });
  }

  log(line: string): void {
    // Convert to text, because JavaScript callers may pass something other than a string.
    if (!this.#hasEnded) this.#job.report({ logs: [errorMessageOf(line)] });
  }

  /**
   * Ends the attempt, so that later writes have no effect. Returns the transaction if the handler has used
   * it.
   */
  end(): TransactionBuffer | undefined {
    this.#hasEnded = true;
    this.#transaction?.end();
    return this.#transaction;
  }
}
