// The one way in which a broker writes records for a user outside of a Produce request: dead letters,
// scheduled and recurring records.
//
// Contract: a write passes the validation of Produce, and the ACLs and the produce quota that its owner has
// at that moment. All three are checked on this broker, which then sends the batch to the leader. Headers of
// schedules have no effect. Nothing is retried here.

import { byteString, integer, struct, uuid, type Owner } from '@tidemark/codec';
import {
  failure,
  isFailure,
  MAX_INT32,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { requestKinds, defaultPeerRequestLimits } from '@tidemark/quorum';
import { checkAccessMode } from '../access-mode.ts';
import { batchedCalls, leaderOf, type BrokerCalls, type CallContext } from '../calls/index.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import { checkProducible } from './checks/leader.ts';
import type { StorageLimit } from './checks/storage-limit.ts';
import type { FailedWrite, WriteIntent } from './write-intent.ts';

export interface InternalProducerOptions extends CallContext {
  /** Resolves when `image` contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
  readonly replicas: Pick<ReplicaManager, 'appendAccepted' | 'validate'>;
}

/** The ACLs and quotas that also apply to the requests of clients. */
export interface OwnerPolicy {
  /** Returns undefined if the operation is allowed. */
  authorize(owner: Owner, operation: 'read' | 'write', topic: TopicName): Failure | undefined;
  /**
   * The storage limit. Copies of records, such as dead letters, may use its reserve, because retention may
   * have to wait for a dead letter before it can free space.
   */
  readonly storage?: StorageLimit | undefined;
  /** The time until `producer_byte_rate` allows the next write, in ms. */
  throttleMs(owner: Owner): number;
  charge(owner: Owner, bytes: number): void;
}

export interface InternalWrite extends WriteIntent {
  readonly partition: PartitionIndex;
  /**
   * Returns one batch. Called only if the write is permitted and not throttled, and the partition has a
   * leader.
   */
  readonly batch: () => Promise<Uint8Array | Failure>;
  /** Bytes that the broker has added to the content. They do not count against `max.message.bytes`. */
  readonly addedBytes?: number;
}

export type WriteOutcome = { readonly type: 'written' } | FailedWrite;

interface AppendRequest {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly bytes: Uint8Array;
}

const TIMEOUT_MS = 10_000;
/** Maximum size of a batch for another broker. It leaves space for the other fields of the request. */
const MAX_REMOTE_BYTES = defaultPeerRequestLimits.maxCallBytes - 1024;

/**
 * Errors with which the leader would reject the same batch every time. All other errors concern the partition
 * and are retriable.
 */
const BATCH_ERRORS: ReadonlySet<ErrorName> = new Set([
  'DUPLICATE_SEQUENCE_NUMBER',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_RECORD',
  'MESSAGE_TOO_LARGE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'RECORD_LIST_TOO_LARGE',
]);

const codec = struct<AppendRequest>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  bytes: byteString,
});

export class InternalProducer {
  readonly #options: InternalProducerOptions;
  readonly #calls: BrokerCalls<AppendRequest, undefined>;
  #policy: OwnerPolicy | undefined;

  constructor(options: InternalProducerOptions) {
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.internalWrites,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch, timeoutMs) => Promise.all(batch.map((each) => this.#append(each, timeoutMs))),
    });
  }

  /** Sets the policy for owners. Until this is called, writes with an owner fail with a retriable error. */
  usePolicy(policy: OwnerPolicy): void {
    this.#policy = policy;
  }

  /** Why a write would not be attempted now. Charges nothing. */
  check({ topicId, owner, source, isAccepted }: WriteIntent): FailedWrite | undefined {
    const found = this.#options.image().topicById(topicId);
    const topic = found?.name;
    if (topic === undefined) return retriable(failure('UNKNOWN_TOPIC_ID'));
    // For records that Produce has accepted, leave the access mode check to the leader. An earlier attempt
    // may have stored them, which only the leader knows, and only until it forgets the producer.
    const closed =
      checkProducible(this.#options.image(), topic) ??
      (isAccepted === true ? undefined : checkAccessMode(found, 'write'));
    if (closed !== undefined) return { type: 'rejected', scope: 'destination', error: closed };
    if (owner === undefined && source === undefined) return undefined;
    const policy = this.#policy;
    if (policy === undefined)
      return retriable(failure('BROKER_NOT_AVAILABLE', 'this broker is still starting'));
    // The dead letters of a queue have no owner, but count towards the storage of its namespace.
    const denied =
      (owner && policy.authorize(owner, 'write', topic)) ??
      (owner && source && policy.authorize(owner, 'read', source)) ??
      policy.storage?.checkStorage(topic, { usesReserve: source !== undefined });
    if (denied !== undefined) return { type: 'rejected', scope: 'destination', error: denied };
    const throttleMs = owner === undefined ? 0 : policy.throttleMs(owner);
    return throttleMs > 0 ? { type: 'throttled', throttleMs } : undefined;
  }

  /** The error with which Produce would reject the batch. See `InternalWrite.addedBytes`. */
  validate(topic: TopicName, batch: Uint8Array, addedBytes = 0): Failure | undefined {
    return (
      checkProducible(this.#options.image(), topic) ??
      this.#options.replicas.validate(topic, batch, addedBytes)
    );
  }

  /**
   * Returns whether the owner has used up its produce quota. Unlike `check`, this does not depend on whether
   * a topic accepts records.
   */
  isThrottled(owner: Owner): boolean {
    return (this.#policy?.throttleMs(owner) ?? 0) > 0;
  }

  /**
   * Counts bytes against an owner's produce quota. Use it for batches with records of several owners, after
   * calling `check` for each owner.
   */
  charge(owner: Owner, bytes: number): void {
    this.#policy?.charge(owner, bytes);
  }

  /** Makes one attempt with acks=all. The owner is charged for every batch that is sent. */
  async write(write: InternalWrite): Promise<WriteOutcome> {
    const { self, image, readBarrier } = this.#options;
    const { topicId, partition, owner } = write;
    // The topic may be newer than the metadata of this broker.
    const barrier = image().topicById(topicId) === undefined ? await readBarrier() : undefined;
    if (isFailure(barrier)) return retriable(barrier);
    const topic = image().topicById(topicId);
    if (topic === undefined) {
      return {
        type: 'rejected',
        scope: 'destination',
        error: failure('UNKNOWN_TOPIC_ID', 'the topic was deleted'),
      };
    }
    const blocked = this.check(write);
    if (blocked !== undefined) return blocked;
    const leader = leaderOf(topic, partition);
    if (isFailure(leader)) return retriable(leader);
    const bytes = await write.batch();
    if (isFailure(bytes)) return retriable(bytes);
    // Check again, because other writes may have used up the quota while the batch was built.
    const blockedNow = this.check(write);
    if (blockedNow !== undefined) return blockedNow;
    const error =
      (write.isAccepted === true ? undefined : this.validate(topic.name, bytes, write.addedBytes)) ??
      (leader === self ? undefined : checkSendable(bytes));
    if (error !== undefined) return { type: 'rejected', scope: 'batch', error };
    if (owner !== undefined) this.charge(owner, bytes.length);
    const failed = await this.#calls.call(leader, { topicId, partition, bytes });
    if (failed === undefined) return { type: 'written' };
    return BATCH_ERRORS.has(failed.error)
      ? { type: 'rejected', scope: 'batch', error: failed }
      : retriable(failed);
  }

  #append({ topicId, partition, bytes }: AppendRequest, timeoutMs: number): Promise<Failure | undefined> {
    const address = { topic: undefined, topicId, partition };
    // Append a copy, because the log modifies the bytes, and the caller may send them again.
    return this.#options.replicas.appendAccepted(address, bytes.slice(), timeoutMs, (intent) =>
      this.check(intent),
    );
  }
}

const retriable = (error: Failure): FailedWrite => ({ type: 'retriable', error });

function checkSendable({ length }: Uint8Array): Failure | undefined {
  if (length <= MAX_REMOTE_BYTES) return undefined;
  const message = `The batch has ${length} bytes, but a broker can send at most ${MAX_REMOTE_BYTES} to another one.`;
  return failure('MESSAGE_TOO_LARGE', message);
}
