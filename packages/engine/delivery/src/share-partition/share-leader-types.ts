// The options, requests and results of a `SharePartitionLeader`.

import type { ListeningClock } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import type { Clock, Failure, Offset } from '@tidemark/core';
import type {
  SharePartition,
  AcquiredRange,
  RecordDescription,
  RevokedLocks,
  SharePartitionId,
  StateBatch,
} from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import type { Partition, LeadingReplica, PartitionAddress, ScanMeter } from '@tidemark/replica';
import type { DeadLetterWriter } from '../dead-letters/dead-letter-writer.ts';
import type { PausedDeadLetters } from '../dead-letters/pending-dead-letters.ts';
import type { EventLogs } from '../job-events/event-logs.ts';
import type { SlotSource } from './active-slots.ts';
import type { CancellationNotices } from './cancellation-notices.ts';
import type { PermitSource } from './delivery-throttle.ts';
import type { RecordInspector } from './record-inspector.ts';
import type { PartitionShareSettings, ShareGroupSettings, ShareMemoryLimits } from './share-settings.ts';

export interface SharePartitionLeaderOptions {
  readonly id: SharePartitionId;
  readonly partition: Partition;
  readonly leading: LeadingReplica;
  readonly clock: Clock;
  /** Locks do not run out while this clock stands still. */
  readonly listening: ListeningClock;
  readonly codecs: Codecs;
  readonly states: Pick<ShareStateClient, 'committed' | 'read' | 'write'>;
  readonly settings: PartitionShareSettings;
  readonly deadLetters: Pick<DeadLetterWriter, 'write'>;
  readonly inspector: Pick<RecordInspector, 'inspect'>;
  readonly permits: PermitSource;
  readonly slots: SlotSource;
  readonly notices: Pick<CancellationNotices, 'recall' | 'fence' | 'send'>;
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
  /**
   * The locks that seeks have revoked. The caller owns this object, because a seek can replace the leader
   * instance.
   */
  readonly revoked: RevokedLocks;
  /** Reads the ranges of records that must never be delivered to this group. */
  readonly cancelled?: (() => Promise<readonly StateBatch[] | Failure>) | undefined;
  /** Called when the group comes across a debounced job. */
  readonly onDebouncedJob?: (() => void) | undefined;
  /** Timeout for reading or persisting the share state (`share.coordinator.write.timeout.ms`). */
  readonly writeTimeoutMs: number;
  /** Lower memory limits, while the share partitions of this broker together use too much. */
  readonly reducedLimits: () => ShareMemoryLimits | undefined;
  /** Called once, when this instance cannot be used any more. */
  readonly onEnd: () => void;
  readonly onError: (cause: unknown, doing: string) => void;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

export interface AcquireOptions {
  readonly maxBytes: number;
  /** Number of records to lock. `ReadRecords` describes this field and the next three. */
  readonly maxRecords: number;
  readonly isExact: boolean;
  readonly reportsStarts?: boolean | undefined;
  readonly hasOthers?: boolean;
  /** The worker name to record in the events of the delivered jobs. */
  readonly worker?: string | undefined;
  readonly meter?: ScanMeter | undefined;
  /**
   * True if the member never acknowledges records that it received from earlier leaders. Its first fetch then
   * releases those locks, so that the records need not wait for the lock timeout.
   */
  readonly endsFormerLocks: boolean;
  /**
   * Whether to include transaction markers in the response. Ignored if the group inspects records or has a
   * rate or concurrency limit.
   */
  readonly withMarkers: boolean;
}

export interface NextRead {
  readonly address: PartitionAddress;
  readonly fetchOffset: Offset;
  readonly isolationLevel: ShareGroupSettings['isolationLevel'];
}

/** The state of one record. */
export interface DescribedRecord extends Omit<RecordDescription, 'deadlineMs'> {
  readonly ok: true;
  /** Time until the lock expires, or until the next delivery. */
  readonly remainingMs?: number | undefined;
  /**
   * Set if dead letters of this partition currently cannot be written. This is not specific to the described
   * record.
   */
  readonly pausedDeadLetters: PausedDeadLetters | undefined;
}

/** The current state, for counts and lists of jobs. The caller may change only `backlog`. */
export interface ObservedRecords {
  readonly ok: true;
  readonly records: Pick<
    SharePartition,
    'backlog' | 'isInspected' | 'jobs' | 'needsPriorities' | 'settings' | 'startOffset'
  >;
  readonly settings: ShareGroupSettings;
  readonly hasPausedDeadLetters: boolean;
}

/**
 * Reports which records a group has finished. The object is not guaranteed to reflect changes made after it
 * was obtained.
 */
export type RecordProgress = Pick<SharePartition, 'checkKnown' | 'isFinished' | 'isPinned' | 'supersede'>;

/**
 * Result of a cancellation. `active` means that the record was left alone, because it is locked and the
 * caller asked to spare locked records. `finished` means that it was already finished.
 */
export type CancelOutcome = 'cancelled' | 'active' | 'finished';

/** Records for a member, with the batches that contain them. */
export interface AcquiredBatches {
  readonly acquired: readonly AcquiredRange[];
  readonly parts: readonly Uint8Array[];
  readonly sizeBytes: number;
  /** Number of offsets in the stored batches, including those that are not acquired. */
  readonly offsetCount: number;
  /** When the records were locked, on the monotonic clock. */
  readonly lockedAtMs: number;
}

export const NOTHING_ACQUIRED: AcquiredBatches = {
  acquired: [],
  parts: [],
  sizeBytes: 0,
  offsetCount: 0,
  lockedAtMs: Infinity,
};
