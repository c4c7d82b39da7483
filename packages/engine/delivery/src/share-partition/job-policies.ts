// Finds the jobs that override the attempts, backoff, jitter or timeout of their queue.

import { retryDelayMs } from '@tidemark/config';
import { encodeUtf8 } from '@tidemark/core';
import type { RecordPolicy, RecordsWithPolicies } from '@tidemark/queue';
import {
  isJobOptionKey,
  JOB_NAME_HEADER,
  JOB_REPLACE_HEADER,
  JOB_TIMEOUT_GRACE_MS,
  jobOptionsOf,
  type HeaderVisitor,
  type JobOptions,
  type RecordCursor,
} from '@tidemark/record';

const NONE: RecordsWithPolicies = { offsets: [], policies: [] };
const REPLACE_KEY = encodeUtf8(JOB_REPLACE_HEADER);

export class JobPolicyReader {
  /** Whether any record so far was a debounced job. */
  hasDebouncedJob = false;
  #found: { offsets: number[]; policies: RecordPolicy[] } | undefined;
  #hasPolicy = false;

  /**
   * Collects the policy (the overridden queue options) of the cursor's current record. Allocates nothing for
   * a job without overrides.
   */
  add(cursor: RecordCursor): void {
    if (cursor.headerCount === 0) return;
    cursor.visitHeaders(this, JobPolicyReader.#visit);
    if (!this.#hasPolicy) return;
    this.#hasPolicy = false;
    this.#found ??= { offsets: [], policies: [] };
    this.#found.offsets.push(cursor.offset);
    this.#found.policies.push(toRecordPolicy(jobOptionsOf(cursor.headers())!));
  }

  /** Returns what was found since the last call. */
  take(): RecordsWithPolicies {
    const found = this.#found ?? NONE;
    this.#found = undefined;
    return found;
  }

  static readonly #visit: HeaderVisitor<JobPolicyReader> = (self, bytes, keyAt, keyLength) => {
    // The job's name is an option header, but not part of a policy. Comparing lengths is enough to exclude
    // it, because no other option has a key of that length.
    self.#hasPolicy ||= keyLength !== JOB_NAME_HEADER.length && isJobOptionKey(bytes, keyAt, keyLength);
    self.hasDebouncedJob ||= keyLength === REPLACE_KEY.length && isReplaceKey(bytes, keyAt);
  };
}

const isReplaceKey = (bytes: Uint8Array, keyAt: number): boolean =>
  REPLACE_KEY.every((byte, at) => bytes[keyAt + at] === byte);

function toRecordPolicy({ attempts, backoff, jitter, timeoutMs, rejection }: JobOptions): RecordPolicy {
  const delays = backoff?.kind === 'list' ? `${backoff.delaysMs.join()},` : backoff?.firstMs;
  return {
    key: [attempts, delays, jitter, timeoutMs, rejection].join(' '),
    ...(attempts !== undefined && { deliveryLimit: attempts }),
    ...(backoff !== undefined && { retryDelayMs: (failures: number) => retryDelayMs(backoff, failures) }),
    ...(rejection !== undefined && { rejection }),
    ...(jitter !== undefined && { jitter }),
    ...(timeoutMs !== undefined && { timeoutMs: timeoutMs + JOB_TIMEOUT_GRACE_MS }),
  };
}
