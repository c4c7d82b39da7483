// Accounts for the memory of job IDs on one broker. The usage of a queue or a user is limited relative to the
// memory that is still free, so that none can starve the others. One queue can take up to half of the limit,
// the next queue half of the rest, and all queues of one user four fifths.

import { failure, invariant, type Failure } from '@tidemark/core';

/**
 * Estimated memory per job, without the characters of its ID: a Map entry, a small object and a string
 * header.
 */
const JOB_BYTES = 180;
const USER_FACTOR = 4;
/**
 * A queue may use this multiple of the free memory. Its own workers may fill three quarters of the limit
 * instead of half: only they can free IDs by finishing jobs, so blocking them could deadlock the queue.
 */
const topicFactor = (isFromWorker: boolean): number => (isFromWorker ? 3 : 1);

export const jobIdSizeBytes = (id: string): number => JOB_BYTES + 2 * id.length;

/**
 * The memory used by one topic or user. Jobs reference their owner's account, so that they share one copy of
 * the name string.
 */
export interface JobIdMemoryAccount {
  readonly name: string;
  sizeBytes: number;
}

export class JobIdMemory {
  readonly #maxBytes: number;
  readonly #topics = new Map<string, JobIdMemoryAccount>();
  readonly #users = new Map<string, JobIdMemoryAccount>();
  #sizeBytes = 0;

  /** @param maxBytes The broker's memory limit for job IDs. */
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
      `the job IDs of ${name} take ${bytes} bytes on this broker, which is their share of the ${this.#maxBytes} bytes for job IDs, and the request needs ${addedBytes} more. Try again when jobs have finished and their window has passed, shorten share.deduplication.window.ms, or raise state.max.bytes`,
    );
  }

  /**
   * Returns the permanent error INVALID_REQUEST if a transaction whose IDs already use `heldBytes` could not
   * add `addedBytes` even on an otherwise empty broker. Retrying would never help it.
   */
  checkTransaction(heldBytes: number, addedBytes: number, isFromWorker: boolean): Failure | undefined {
    if (heldBytes <= topicFactor(isFromWorker) * (this.#maxBytes - heldBytes - addedBytes)) return undefined;
    return failure(
      'INVALID_REQUEST',
      `the job IDs of the transaction need at least ${heldBytes + addedBytes} bytes on this broker, above the share of one queue in the ${this.#maxBytes} bytes for job IDs: divide it, or raise state.max.bytes`,
    );
  }

  /**
   * Charges `bytes` to the topic and the user, or releases memory if negative, and returns the user's
   * account. It ignores the limit, because IDs that are already in the log must be indexed.
   */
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
