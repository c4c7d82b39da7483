// The part of a transaction that acknowledges consumed records. The coordinator of the group decides whether they
// are the next ones, and whether the member owns them.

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
import {
  ignoreExpected,
  type CallLimits,
  type RoutedCalls,
  type TransactionContext,
} from './routed-calls.ts';
import type { TransactionIdentity, TransactionProducer } from './transaction-identity.ts';

/** Acknowledgements of earlier records may still be on their way through the consumer's stream. */
const EARLIER_RECORDS_WAIT_MS = 1_000;
const NOTIFY_TIMEOUT_MS = 1_000;
/** The timestamp for which ListOffsets returns the high watermark. */
const LATEST_TIMESTAMP = -1;
const NEXT_STEP = 'This call stored nothing. Drop the records that you have, and resume the stream.';

/** The client gets these errors as ABORTED. */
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

/** Validates and authorizes what the token and the delivery IDs name. */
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
    // A member makes one call at a time for each partition, so concurrent calls get different IDs.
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

  /** If the group accepts the offsets again, an operator has moved it back so that it repeats the records. */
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

  /** Tells the consumer's stream. If that fails, the stream finds the offsets at the coordinator. */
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

  /** A client can make up a delivery ID, with which the group would skip future records. A local replica saves the request. */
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

  /** After a restore or an unclean election, the same offsets can hold other records, which must not be skipped. */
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
