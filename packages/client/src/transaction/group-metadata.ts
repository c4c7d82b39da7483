// Adds the offsets of a consumer group to a transaction, for callers that know only the metadata of the group
// and its member. The coordinator of the group rejects members of an earlier generation.
import { TidemarkError } from '@tidemark/core';
import { CoordinatorCalls, transportOf } from '../group/coordinator-calls.ts';
import { OffsetCommits, type OffsetToCommit } from '../group/offset-commits.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';

/** Identifies a group and its member, as returned by `consumer.groupMetadata()`. */
export interface GroupMetadata {
  readonly groupId: string;
  /**
   * Absent or empty if the partitions were assigned manually. The group then accepts the offsets of any
   * producer.
   */
  readonly memberId?: string | undefined;
  /** Absent or -1 if there is no member. */
  readonly generationId?: number | undefined;
  /** `group.instance.id` of a static member. */
  readonly groupInstanceId?: string | undefined;
}

/** A consumer that sends its positions itself, because it knows whether it still owns the partitions. */
export interface OffsetSource {
  /**
   * Resolves with undefined if there are no new offsets, otherwise with a function to call if the transaction
   * is not committed. Rejects with `CommitFailed` if the group has reassigned some of the partitions.
   */
  commitInTransaction(
    producer: TransactionalProducer,
    offsets: readonly OffsetToCommit[] | undefined,
    timeoutMs: number,
  ): Promise<(() => void) | undefined>;
}

export function groupOffsetSource(
  { groupId, memberId = '', generationId = -1, groupInstanceId }: GroupMetadata,
  { requestTimeoutMs, retryBackoff, maxBlockMs }: ProducerSettings,
  wiring: Wiring,
): OffsetSource {
  const { clock, random } = wiring;
  const calls = new CoordinatorCalls({
    groupId,
    transport: transportOf(wiring),
    clock,
    random,
    requestTimeoutMs,
    retryBackoff,
  });
  const member = {};
  const commits = new OffsetCommits({
    clock,
    random,
    calls,
    settings: { groupId, instanceId: groupInstanceId, apiTimeoutMs: maxBlockMs, retryBackoff },
    committer: {
      identity: { memberId, generation: generationId },
      isMember: memberId !== '',
      isInRound: false,
      isClosing: false,
      ownershipEpoch: () => member,
      topicId: ({ topic }) => wiring.metadata.topic(topic)?.id ?? '',
      onRejected: () => undefined,
    },
    onCommitted: () => undefined,
  });
  return {
    async commitInTransaction(producer, offsets, timeoutMs) {
      // JavaScript callers may pass a ShareConsumer, which has no `groupId` property.
      if ((groupId as string | undefined) === undefined) {
        const text =
          'sendOffsets needs a Consumer or its groupMetadata(); the acknowledgements of a ShareConsumer cannot be part of a transaction, so accept the job after the commit';
        throw new TidemarkError('INVALID_REQUEST', text);
      }
      if (offsets === undefined) {
        const text = `offsets are missing: pass them with the metadata of group ${groupId}, or pass the consumer instead to commit its positions`;
        throw new TidemarkError('INVALID_REQUEST', text);
      }
      await commits.commit(offsets, { timeoutMs }, producer);
      return offsets.length > 0 ? () => undefined : undefined;
    },
  };
}
