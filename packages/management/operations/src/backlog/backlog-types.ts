// What a consumer group, share group or queue has not processed, and why.
import type { JobState, TopicPartition } from '@tidemark/client';
import type { GroupInfo, StoredJob } from '@tidemark/client/admin';
import type { TidemarkError } from '@tidemark/core';
import type { PausedDeadLetters } from '../dead-letters/paused-dead-letters.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import type { UnstablePartition } from '../partitions/unstable-partitions.ts';

export type GroupKind = 'consumer' | 'queue' | 'share';
type JobTotals = Readonly<Record<JobState, number>>;

export interface GroupPartition extends TopicPartition {
  /** Broker ID of the leader, or -1 if the partition has no leader. */
  readonly leaderId: number;
  /** The group's committed offset in the partition. Only consumer groups have one. */
  readonly committedOffset?: number | undefined;
}

export interface PartitionBacklog extends GroupPartition {
  /** The committed records that the group has not finished. 0 with an `error`. */
  readonly lag: number;
  readonly isUpperBound?: boolean;
  readonly oldestTimestampMs?: number | undefined;
  /** The first record that a consumer group has not committed. */
  readonly nextOffset?: number | undefined;
  readonly highWatermark?: number;
  /** The group has received everything before an open transaction. */
  readonly isAtOpenTransaction?: boolean;
  /**
   * Number of jobs in each state. `dead` counts only the jobs whose dead letters cannot be written at the
   * moment.
   */
  readonly jobs?: JobTotals;
  /** The parents in flows whose children have not ended. Absent if there are none. */
  readonly waitingChildren?: number;
  readonly error?: TidemarkError;
}

export interface ShareControls {
  readonly isPaused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
  /** Maximum number of jobs that all workers together may run at a time. Absent if there is no limit. */
  readonly maxActive?: number | undefined;
  readonly isOrderedByKey: boolean;
  readonly isReadCommitted: boolean;
  readonly deadLetterTopic: string | undefined;
}

export interface BacklogFacts {
  readonly groupId: string;
  readonly kind: GroupKind;
  /** The coordinator's description of the group. Undefined before the first member has joined. */
  readonly group: GroupInfo | undefined;
  readonly partitions: readonly PartitionBacklog[];
  /** The sum over the partitions without an error. */
  readonly lag: number;
  readonly isUpperBound: boolean;
  readonly oldestAgeMs: number | undefined;
  readonly transactions: readonly UnstablePartition[];
  /**
   * This and the following fields are only for share groups and queues. `dead` is undefined if it cannot be
   * read.
   */
  readonly jobs?: Omit<JobTotals, 'dead'> & { readonly dead: number | undefined };
  readonly controls?: ShareControls | undefined;
  readonly pausedDeadLetters?: readonly PausedDeadLetters[] | undefined;
  /** A job that has succeeded, but stays active because a limit prevents its result from being stored. */
  readonly blockedResult?: Pick<StoredJob, 'blockedBy' | 'id'> | undefined;
  /** A retrying job, preferably one for which later jobs with its key wait. */
  readonly failing?: { readonly job: StoredJob; readonly blocksKey: boolean } | undefined;
}

export const BACKLOG_CAUSE_TYPES = [
  'no-leader',
  'paused',
  'no-members',
  'rebalance',
  'unread-topic',
  'open-transaction',
  'paused-dead-letters',
  'blocked-results',
  'failing-key',
  'retries',
  'max-active',
  'rate-limit',
  'busy',
  'slow',
] as const;

export interface BacklogCause {
  readonly type: (typeof BACKLOG_CAUSE_TYPES)[number];
  /** Name of the cause in a few words. */
  readonly title: string;
  /** Explanation of the cause for the operator, in complete sentences. */
  readonly detail: string;
  /**
   * This field and the following fields name what the operator should inspect or change. Which of them are
   * set depends on `type`.
   */
  readonly record?: RecordAddress | undefined;
  /** ID of the job that is stored in `record`, if the group is a queue. */
  readonly jobId?: string | undefined;
  readonly topic?: string | undefined;
  readonly transactionalId?: string | undefined;
}

export interface Backlog extends BacklogFacts {
  /** Reasons for the backlog, starting with the most fundamental. */
  readonly causes: readonly BacklogCause[];
  /** If set, a part could not be read: counts may be too low, and causes may be missing. */
  readonly gap: TidemarkError | undefined;
}
