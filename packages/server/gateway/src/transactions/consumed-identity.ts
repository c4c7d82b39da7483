// Implements the part of a transaction that acknowledges consumed records. The group coordinator accepts the
// offsets only if the member owns the partitions and the records directly follow the committed offsets.

import {
  consumerToken,
  requirePermission,
  syncMetadata,
  topicPermission,
  type Caller,
  type ConsumerToken,
} from '@tidemark/api';
import {
  isFailure,
  OFFSETS_TOPIC,
  partitionName,
  TidemarkError,
  type ErrorName,
  type PartitionIndex,
} from '@tidemark/core';
import { logService, transactionService } from '@tidemark/grpc';
import type { ConsumedRecordsOutput } from '@tidemark/messages';
import { digest, lookUpConsumed, type HistoryLookup } from './commit-history.ts';
import { consumedRanges, type ConsumedRange } from './consumed-ranges.ts';
import { ignoreExpected, type CallLimits, type RoutedCalls } from '../routed-calls.ts';
import type { TransactionContext } from '../context.ts';
import type { TransactionIdentity, TransactionProducer } from './transaction-identity.ts';

/**
 * How long a transaction retries if the records before its own are not committed yet. Their acknowledgements
 * may still be in flight on the consumer's stream.
 */
const EARLIER_RECORDS_WAIT_MS = 1_000;
const NOTIFY_TIMEOUT_MS = 1_000;
/** The timestamp for which ListOffsets returns the high watermark. */
const LATEST_TIMESTAMP = -1;
const NEXT_STEP = 'This call stored nothing. Drop the records that you have, and resume the stream.';

/**
 * The errors that mean that the consumer cannot acknowledge these records. The client receives them with the
 * gRPC status ABORTED.
 */
const ABORTING_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_INSTANCE_ID',
  'FENCED_MEMBER_EPOCH',
  'INVALID_RECORD_STATE',
  'UNKNOWN_MEMBER_ID',
]);

type NamedRange = ConsumedRange & { readonly topic: string };

export interface Consumption {
  readonly member: ConsumerToken;
  readonly ranges: readonly NamedRange[];
}

/**
 * Decodes the consumer's resume token and delivery IDs into a group member and offset ranges. Rejects if they
 * are invalid, or if the caller may not read the group or the topics.
 */
export async function resolveConsumed(
  context: TransactionContext,
  caller: Caller,
  { resumeToken, deliveryIds }: ConsumedRecordsOutput,
): Promise<Consumption> {
  const { clusterId, metadata } = context;
  const member = consumerToken.decode(clusterId, 'consumed.resume_token', resumeToken);
  requirePermission(context, caller, 'read', 'group', member.groupId);
  const ranges = consumedRanges(deliveryIds);
  const findTopic = ({ first }: ConsumedRange): string | undefined => {
    const topic = metadata.image.topicById(first.topicId);
    return topic?.partitions[first.partition] && topic.name;
  };
  if (!ranges.every(findTopic)) await syncMetadata(context);
  const checkRead = topicPermission(context, caller, 'read');
  const withTopic = (range: ConsumedRange): NamedRange => {
    const topic = findTopic(range);
    if (topic === undefined) throw abortedError('INVALID_RECORD_STATE', 'The consumed topic was deleted.');
    const denied = checkRead({ topic: '', topicId: range.first.topicId });
    if (denied !== undefined) throw TidemarkError.from(denied);
    return { ...range, topic };
  };
  return { member, ranges: ranges.map(withTopic) };
}

export class ConsumedIdentity implements TransactionIdentity {
  readonly transactionalId: string;
  readonly #context: TransactionContext;
  readonly #calls: RoutedCalls;
  readonly #member: ConsumerToken;
  readonly #ranges: readonly NamedRange[];
  readonly #content: Buffer;

  /** `writes` is the digest of the writes. */
  constructor(
    context: TransactionContext,
    calls: RoutedCalls,
    { member, ranges }: Consumption,
    writes: Buffer,
  ) {
    this.#context = context;
    this.#calls = calls;
    this.#member = member;
    this.#ranges = ranges;
    // Derive the transactional ID from the first consumed partition. A member makes one call at a time for
    // each partition, so concurrent calls get different IDs and do not fence each other.
    this.transactionalId = `${member.groupId}/${ranges[0]!.topic}/${ranges[0]!.first.partition}`;
    const records = ranges.map(({ first, last }) => [
      first.topicId,
      first.partition,
      first.offset,
      last.offset,
    ]);
    this.#content = digest(writes, JSON.stringify(records));
  }

  lookUp(history: Uint8Array | undefined): HistoryLookup {
    return lookUpConsumed(history, this.#member.instanceId, this.#content);
  }

  /**
   * Checks whether a transaction that appears in the commit history is a retry, by offering its offsets to
   * the group again. A rejection confirms the retry. If the group accepts the offsets, an operator has
   * rewound it, and the transaction must be committed again.
   */
  async isDuplicate(producer: TransactionProducer, limits: CallLimits): Promise<boolean> {
    try {
      await this.#commitOffsets(producer, limits);
      return false;
    } catch (error) {
      if (error instanceof TidemarkError && ABORTING_ERRORS.has(error.error)) return true;
      throw error;
    }
  }

  async addOffsets(producer: TransactionProducer, limits: CallLimits): Promise<void> {
    const checks = this.#ranges.map(async (range) => {
      await this.#requireInLog(range, limits);
      await this.#requireBeforeEnd(range, limits);
    });
    await Promise.all([this.#commitOffsets(producer, limits), ...checks]);
  }

  /**
   * Notifies the broker that serves the consumer's stream of the committed offsets. A failure is harmless,
   * because a stalled stream also reloads the offsets from the coordinator.
   */
  onCommitted(): void {
    const { brokerId, groupId, memberId } = this.#member;
    const request = { groupId, memberId, offsets: this.#offsets() };
    const deadlineMs = this.#context.clock.monotonicMs() + NOTIFY_TIMEOUT_MS;
    void this.#calls
      .callBroker(brokerId, transactionService.NotifyConsumer, request, { deadlineMs })
      .catch(ignoreExpected);
  }

  #offsets() {
    return this.#ranges.map(({ topic, last: { topicId, partition, offset, leaderEpoch } }) => ({
      topic,
      topicId,
      partition,
      offset: offset + 1,
      leaderEpoch,
    }));
  }

  async #commitOffsets(producer: TransactionProducer, limits: CallLimits): Promise<void> {
    const { clock } = this.#context;
    const { groupId, memberId, instanceId } = this.#member;
    const request = {
      ...producer,
      transactionVersion: 2,
      groupId,
      memberId,
      groupInstanceId: instanceId,
      offsets: this.#offsets(),
      expected: this.#ranges.map(({ first }) => ({ min: first.fromOffset, max: first.offset })),
    };
    let waitEndMs: number | undefined;
    const isRetriable = (error: unknown): boolean => {
      if (!(error instanceof TidemarkError)) return false;
      if (ABORTING_ERRORS.has(error.error)) throw abortedError(error.error, error.detail);
      if (error.error !== 'OFFSET_NOT_AVAILABLE') return error.retriable;
      waitEndMs ??= clock.monotonicMs() + EARLIER_RECORDS_WAIT_MS;
      if (clock.monotonicMs() >= waitEndMs) throw abortedError('INVALID_RECORD_STATE', error.detail);
      return true;
    };
    const coordinator = this.#calls.coordinator(OFFSETS_TOPIC, groupId);
    await this.#calls.callLeader(
      coordinator,
      transactionService.TxnOffsetCommit,
      request,
      limits,
      isRetriable,
    );
  }

  /**
   * Rejects a range that extends past the end of the log. A client can forge a delivery ID, and committing
   * its offset would make the group skip future records. The leader is only asked if no local replica
   * contains the offset.
   */
  async #requireBeforeEnd(
    { topic, last: { topicId, partition, offset } }: NamedRange,
    limits: CallLimits,
  ): Promise<void> {
    const local = this.#context.replicas.findPartition({
      topic: undefined,
      topicId,
      partition: partition as PartitionIndex,
    });
    if (!isFailure(local) && offset < local.log.logEndOffset) return;
    const request = { partitions: [{ topic, topicId, partition, timestampMs: LATEST_TIMESTAMP }] };
    const { results } = await this.#calls.callLeader(
      { topic, partition },
      logService.ListOffsets,
      request,
      limits,
    );
    const endOffset = results[0]!.offset;
    if (offset >= endOffset)
      throw abortedError(
        'INVALID_RECORD_STATE',
        `A delivery ID names offset ${offset}, but ${partitionName(topic, partition)} ends at ${endOffset}.`,
      );
  }

  /**
   * Rejects a range whose records were truncated from the log. After a restore or an unclean election, the
   * same offsets can hold different records, which the commit would skip.
   */
  async #requireInLog({ topic, first, last }: NamedRange, limits: CallLimits): Promise<void> {
    const { topicId, partition } = first;
    const current = this.#context.metadata.image.topicById(topicId)?.partitions[partition]?.leaderEpoch ?? -1;
    for (const { leaderEpoch, offset } of first.leaderEpoch === last.leaderEpoch ? [last] : [first, last]) {
      if (leaderEpoch < 0 || leaderEpoch >= current) continue;
      const request = { partitions: [{ topic, topicId, partition, leaderEpoch }] };
      const { results } = await this.#calls.callLeader(
        { topic, partition },
        logService.OffsetForLeaderEpoch,
        request,
        limits,
      );
      const { endOffset } = results[0]!;
      if (endOffset >= 0 && offset >= endOffset)
        throw abortedError(
          'INVALID_RECORD_STATE',
          `${partitionName(topic, partition)} has lost the record at offset ${offset}.`,
        );
    }
  }
}

const abortedError = (error: ErrorName, cause: string): TidemarkError =>
  new TidemarkError(error, `${cause} ${NEXT_STEP}`);
