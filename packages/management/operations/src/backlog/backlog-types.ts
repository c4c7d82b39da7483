// What a consumer group, share group or queue has not processed, and why.
import type { JobState, TopicPartition } from '@tidemark/client';
import type { GroupInfo, StoredJob } from '@tidemark/client/admin';
import type { TidemarkError } from '@tidemark/core';
import type { PausedDeadLetters } from '../dead-letters/paused-dead-letters.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import type { UnstablePartition } from '../partitions/unstable-partitions.ts';

export type GroupKind = 'consumer' | 'queue' | 'share';
export type JobTotals = Readonly<Record<JobState, number>>;

export interface GroupPartition extends TopicPartition {
  /** -1 without a leader. */
  readonly leaderId: number;
  /** Only in consumer groups. */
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
  /** `dead` counts only jobs whose dead letters are paused. */
  readonly jobs?: JobTotals;
  /** The parents in flows whose children have not ended. Absent if there are none. */
  readonly waitingChildren?: number;
  readonly error?: TidemarkError;
}

export interface ShareControls {
  readonly isPaused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
  /** Absent without a limit. */
  readonly maxActive?: number | undefined;
  readonly isOrderedByKey: boolean;
  readonly isReadCommitted: boolean;
  readonly deadLetterTopic: string | undefined;
}

export interface BacklogFacts {
  readonly groupId: string;
  readonly kind: GroupKind;
  /** Undefined before the first member has joined. */
  readonly group: GroupInfo | undefined;
  readonly partitions: readonly PartitionBacklog[];
  /** The sum over the partitions without an error. */
  readonly lag: number;
  readonly isUpperBound: boolean;
  readonly oldestAgeMs: number | undefined;
  readonly transactions: readonly UnstablePartition[];
  /** This and the following fields are only for share groups and queues. `dead` is undefined if it cannot be read. */
  readonly jobs?: Omit<JobTotals, 'dead'> & { readonly dead: number | undefined };
  readonly controls?: ShareControls | undefined;
  readonly pausedDeadLetters?: readonly PausedDeadLetters[] | undefined;
  /** An active job whose result waits for a limit. */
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
  /** A few words. */
  readonly title: string;
  /** Complete sentences. */
  readonly detail: string;
  /** What to inspect or change, depending on the type. */
  readonly record?: RecordAddress | undefined;
  /** Of the job in `record`, if the group is a queue. */
  readonly jobId?: string | undefined;
  readonly topic?: string | undefined;
  readonly transactionalId?: string | undefined;
}

export interface Backlog extends BacklogFacts {
  /** The most fundamental one first. */
  readonly causes: readonly BacklogCause[];
  /** If set, a part could not be read: counts may be too low, and causes may be missing. */
  readonly gap: TidemarkError | undefined;
}
