// Calls from the leader of a dead-letter topic to the leaders of the partitions that contain the original
// records.
//
// Contract: a successful call returns the rejected records, whose errors persist until an operator changes
// something. If the call as a whole fails, it can be retried.

import { integer, listOf, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import type { TopicImage } from '@tidemark/controller';
import {
  failure,
  isFailure,
  MAX_INT32,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { DeadLetterSource } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import type { SharePartitions } from '../share-partition/share-partitions.ts';

export interface OriginCallsOptions extends CallContext {
  readonly sharePartitions: Pick<SharePartitions, 'confirmArchived' | 'find' | 'redeliver' | 'undeliverable'>;
  /** Resolves when `image` contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
}

/** Map from the offset of an original record to the reason why it was rejected. */
export type RejectedRecords = ReadonlyMap<number, Failure>;

/** The methods of `SharePartitions` that can be called. A request's `type` is an index into this list. */
const TYPES = ['confirmArchived', 'undeliverable', 'redeliver'] as const;
const offsetCodec = integer<number>(Number.MAX_SAFE_INTEGER);
const requestCodec = struct({
  type: integer<number>(TYPES.length - 1),
  groupId: text,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  offsets: listOf(offsetCodec),
  leaderEpoch: integer<number>(MAX_INT32, -1),
});
const responseCodec = listOf(struct({ offset: offsetCodec, error: text, message: text }));
type Request = CodecValue<typeof requestCodec>;
type Response = CodecValue<typeof responseCodec>;

const TIMEOUT_MS = 5_000;
const LOST = failure(
  'OFFSET_OUT_OF_RANGE',
  'its record was lost in an unclean election or a restore: resend a copy instead',
);
/** Errors that are not worth retrying, because another attempt would fail in the same way. */
const PERMANENT: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD_STATE',
  'INVALID_REQUEST',
  'OFFSET_OUT_OF_RANGE',
  'POLICY_VIOLATION',
  'RESOURCE_NOT_FOUND',
]);

export class OriginCalls {
  readonly #options: OriginCallsOptions;
  readonly #calls: BrokerCalls<Request, Response>;

  constructor(options: OriginCallsOptions) {
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.deadLetterOrigins,
      timeoutMs: TIMEOUT_MS,
      request: requestCodec,
      response: () => responseCodec,
      handle: (request) => this.#handle(request),
    });
  }

  /**
   * Asks the leader to confirm that it will not write the dead letters of these records again. A permanent
   * error counts as confirmation, because a deleted topic or group writes no more dead letters.
   */
  async confirmArchived(
    groupId: string,
    source: DeadLetterSource,
    offsets: readonly number[],
  ): Promise<RejectedRecords | Failure> {
    const result = await this.#call('confirmArchived', groupId, source, offsets);
    return isFailure(result) && PERMANENT.has(result.error) ? new Map() : result;
  }

  /** The records that `redeliver` would reject now. */
  async undeliverable(
    groupId: string,
    source: DeadLetterSource,
    offsets: readonly number[],
  ): Promise<RejectedRecords | Failure> {
    return rejectAllIfPermanent(await this.#call('undeliverable', groupId, source, offsets), offsets);
  }

  /** Delivers all records again, or rejects all. After an error, the outcome is unknown. */
  async redeliver(
    groupId: string,
    source: DeadLetterSource,
    offsets: readonly number[],
  ): Promise<RejectedRecords | Failure> {
    return rejectAllIfPermanent(await this.#call('redeliver', groupId, source, offsets), offsets);
  }

  async #call(
    type: (typeof TYPES)[number],
    groupId: string,
    source: DeadLetterSource,
    offsets: readonly number[],
  ): Promise<RejectedRecords | Failure> {
    // If the source topic is unknown, wait for current metadata before treating it as deleted. The broker
    // that wrote the dead letter may have had newer metadata.
    const barrier = this.#topic(source) === undefined ? await this.#options.readBarrier() : undefined;
    if (isFailure(barrier)) return unavailable(source, barrier);
    const topic = this.#topic(source);
    if (topic === undefined) return failure('OFFSET_OUT_OF_RANGE', `its topic ${source.topic} was deleted`);
    const partition = source.partition as PartitionIndex;
    const request = {
      type: TYPES.indexOf(type),
      groupId,
      topicId: topic.id,
      partition,
      offsets,
      leaderEpoch: source.leaderEpoch,
    };
    const response = await this.#calls.callLeader(topic, partition, request);
    if (isFailure(response)) return PERMANENT.has(response.error) ? response : unavailable(source, response);
    return new Map(
      response.map(({ offset, error, message }) => [offset, failure(error as ErrorName, message)]),
    );
  }

  /**
   * Returns the source topic only if both its name and its ID match. Permissions were checked for the name,
   * so a forged dead letter must not be able to select another topic by ID.
   */
  #topic({ topic: name, topicId, partition }: DeadLetterSource): TopicImage | undefined {
    const topic = this.#options.image().topicByName(name);
    return topic?.id === topicId && partition < topic.partitions.length ? topic : undefined;
  }

  async #handle({
    type,
    groupId,
    topicId,
    partition,
    offsets,
    leaderEpoch,
  }: Request): Promise<Response | Failure> {
    const address = { topic: undefined, topicId, partition };
    const { sharePartitions } = this.#options;
    const leader = sharePartitions.find(groupId, address);
    if (isFailure(leader)) return leader;
    const isLost = (offset: number): boolean => leader.partition.log.isReplaced(offset, leaderEpoch);
    const method = TYPES[type]!;
    if (method === 'redeliver' && offsets.some(isLost)) return LOST;
    const result = await sharePartitions[method](
      groupId,
      address,
      offsets.filter((offset) => !isLost(offset)),
    );
    if (isFailure(result)) return result;
    const rejected = new Map(result ?? []);
    if (method === 'undeliverable') for (const offset of offsets.filter(isLost)) rejected.set(offset, LOST);
    return Array.from(rejected, ([offset, { error, message }]) => ({ offset, error, message }));
  }
}

const rejectAllIfPermanent = (
  result: RejectedRecords | Failure,
  offsets: readonly number[],
): RejectedRecords | Failure =>
  isFailure(result) && PERMANENT.has(result.error)
    ? new Map(offsets.map((offset) => [offset, result]))
    : result;

/**
 * Converts an error to the retriable LEADER_NOT_AVAILABLE, because clients do not expect errors from
 * coordinators or other partitions.
 */
const unavailable = ({ topic, partition }: DeadLetterSource, { message }: Failure): Failure =>
  failure(
    'LEADER_NOT_AVAILABLE',
    `the original records in ${topic}-${partition} are not available: ${message}`,
  );
