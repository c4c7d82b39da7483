// The memory for the job IDs on one broker. A queue or a user may only grow while a multiple of its usage is still free, so none can take what
// the others need: one queue gets up to half of the limit, the next one half of the rest, and all queues of one user get four fifths.

import { failure, invariant, type Failure } from '@tidemark/core';

/** An entry of a Map, a small object and the header of a string. */
const JOB_BYTES = 180;
const USER_FACTOR = 4;
/** The workers of a queue free its IDs. So that they do not wait for themselves, they can fill three quarters of the limit. */
const topicFactor = (isFromWorker: boolean): number => (isFromWorker ? 3 : 1);

export const jobIdSizeBytes = (id: string): number => JOB_BYTES + 2 * id.length;

/** The bytes of a topic or a user. Jobs refer to it, so that they share the text of its name. */
export interface JobIdMemoryAccount {
  readonly name: string;
  sizeBytes: number;
}

export class JobIdMemory {
  readonly #maxBytes: number;
  readonly #topics = new Map<string, JobIdMemoryAccount>();
  readonly #users = new Map<string, JobIdMemoryAccount>();
  #sizeBytes = 0;

  /** `maxBytes`: `job.ids.max.bytes` */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns THROTTLING_QUOTA_EXCEEDED if the topic or the user must not take this much more. */
  check(topic: string, user: string, addedBytes: number, isFromWorker: boolean): Failure | undefined {
    const freeBytes = this.#maxBytes - this.#sizeBytes - addedBytes;
    const topicBytes = this.#topics.get(topic)?.sizeBytes ?? 0;
    const userBytes = this.#users.get(user)?.sizeBytes ?? 0;
    const fitsTopic = topicBytes <= topicFactor(isFromWorker) * freeBytes;
    if (addedBytes === 0 || (fitsTopic && userBytes <= USER_FACTOR * freeBytes)) return undefined;
    const [name, bytes] = fitsTopic ? [user, userBytes] : [`queue ${topic}`, topicBytes];
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `the job IDs of ${name} take ${bytes} bytes on this broker, which is their share of job.ids.max.bytes = ${this.#maxBytes}, and the request needs ${addedBytes} more. Try again when jobs have finished and their window has passed, shorten share.deduplication.window.ms, or raise the limit`,
    );
  }

  /** Returns INVALID_REQUEST if a transaction that has `heldBytes` in a topic could not grow even without any other IDs. */
  checkTransaction(heldBytes: number, addedBytes: number, isFromWorker: boolean): Failure | undefined {
    if (heldBytes <= topicFactor(isFromWorker) * (this.#maxBytes - heldBytes - addedBytes)) return undefined;
    return failure(
      'INVALID_REQUEST',
      `the job IDs of the transaction need at least ${heldBytes + addedBytes} bytes on this broker, above the share of one queue in job.ids.max.bytes = ${this.#maxBytes}: divide it, or raise the limit`,
    );
  }

  /** Never fails, because stored IDs must not be forgotten. Negative bytes release memory. Returns the account of the user. */
  add(topic: string, user: string, bytes: number): JobIdMemoryAccount {
    this.#sizeBytes += bytes;
    addTo(this.#topics, topic, bytes);
    return addTo(this.#users, user, bytes);
  }
}

function addTo(accounts: Map<string, JobIdMemoryAccount>, name: string, bytes: number): JobIdMemoryAccount {
  const account = accounts.get(name) ?? { name, sizeBytes: 0 };
  if (account.sizeBytes === 0) accounts.set(name, account);
  account.sizeBytes += bytes;
  invariant(account.sizeBytes >= 0, 'the memory of a job ID is released once');
  if (account.sizeBytes === 0) accounts.delete(name);
  return account;
}
