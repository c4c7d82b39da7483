// Failed downloads. Operators get the error of the store. Clients do not, because it can name the bucket, its
// address and the credentials' ID.

import type { MalformedRecord } from '@tidemark/codec';
import { failure, ObjectStoreError, type Clock, type Failure } from '@tidemark/core';

/** The stored bytes of an object fail their check. Only `downloadChecked` can tell that. */
export class DamagedObjectError extends ObjectStoreError {
  readonly problem: MalformedRecord;

  constructor(key: string, problem: MalformedRecord) {
    super('unavailable', 'get', key, `the object is damaged: ${problem.message}`);
    this.problem = problem;
  }
}

const EXPLANATIONS = {
  missing: 'an object with these records is missing in the store',
  damaged: 'an object with these records is damaged',
  rejected: 'the object store has rejected the download of these records',
  unavailable: 'the records cannot be read from the object store at the moment',
} as const;

type ReadErrorReason = keyof typeof EXPLANATIONS;

/**
 * How long an error stays in the health report, in ms. It expires by time, because only another read could
 * show that the problem is over.
 */
const REPORTED_MS = 60_000;

function reasonOf(cause: ObjectStoreError): ReadErrorReason {
  if (cause instanceof DamagedObjectError) return 'damaged';
  return cause.code === 'not_found' ? 'missing' : cause.code;
}

export const readFailure = (cause: ObjectStoreError): Failure =>
  failure(
    'KAFKA_STORAGE_ERROR',
    `${EXPLANATIONS[reasonOf(cause)]}: \`tidemark cluster health\` has the details`,
  );

export class ReadErrors {
  readonly counts: Record<ReadErrorReason, number> = { missing: 0, damaged: 0, rejected: 0, unavailable: 0 };
  readonly #clock: Clock;
  #lastErrorMs = -Infinity;
  #reported: { readonly message: string; readonly atMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * The message of the latest error in the last minute. An isolated `unavailable` error is ignored, because
   * object stores fail a request from time to time.
   */
  get recent(): string | undefined {
    return this.#isRecent(this.#reported?.atMs) ? this.#reported!.message : undefined;
  }

  add(cause: ObjectStoreError): void {
    const reason = reasonOf(cause);
    const error = { message: cause.message, atMs: this.#clock.monotonicMs() };
    this.counts[reason] += 1;
    if (reason !== 'unavailable' || this.#isRecent(this.#lastErrorMs)) this.#reported = error;
    this.#lastErrorMs = error.atMs;
  }

  #isRecent(atMs = -Infinity): boolean {
    return this.#clock.monotonicMs() - atMs < REPORTED_MS;
  }
}
