// What a handler can write during one attempt of its job.
import { errorMessageOf } from '../handler-outcome.ts';
import type { ShareRecord } from '../queue/share-record.ts';
import { encodeProgress } from './job-content.ts';
import { TransactionBuffer } from './transaction-buffer.ts';

type LockedJob = Pick<ShareRecord<unknown, unknown>, 'report'>;

/** Unlike a `QueueJob`, it has no reference to the decoded data of the job. */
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

  /** Throws INVALID_REQUEST. */
  progress(progress: unknown): void {
    const encoded = encodeProgress(progress);
    if (!this.#hasEnded) this.#job.report({ progress: encoded });
  }

  log(line: string): void {
    // JavaScript callers may pass anything.
    if (!this.#hasEnded) this.#job.report({ logs: [errorMessageOf(line)] });
  }

  /** Returns the transaction if the handler has used it. */
  end(): TransactionBuffer | undefined {
    this.#hasEnded = true;
    this.#transaction?.end();
    return this.#transaction;
  }
}
