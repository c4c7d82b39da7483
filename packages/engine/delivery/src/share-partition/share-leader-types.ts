// The options, requests and results of a `SharePartitionLeader`.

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
import type { PartitionShareSettings, ShareGroupSettings } from './share-settings.ts';

export interface SharePartitionLeaderOptions {
  readonly id: SharePartitionId;
  readonly partition: Partition;
  readonly leading: LeadingReplica;
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly states: Pick<ShareStateClient, 'committed' | 'read' | 'write'>;
  readonly settings: PartitionShareSettings;
  readonly deadLetters: Pick<DeadLetterWriter, 'write'>;
  readonly inspector: Pick<RecordInspector, 'inspect'>;
  readonly permits: PermitSource;
  readonly slots: SlotSource;
  readonly notices: Pick<CancellationNotices, 'recall' | 'fence' | 'send'>;
  readonly eventLogs: Pick<EventLogs, 'call' | 'logOf'>;
  /** Outlives this instance, because the state is loaded again after a seek. */
  readonly revoked: RevokedLocks;
  /** Reads the ranges of records that must never be delivered to this group. */
  readonly cancelled?: (() => Promise<readonly StateBatch[] | Failure>) | undefined;
  /** `share.coordinator.write.timeout.ms` */
  readonly writeTimeoutMs: number;
  /** Whether the share partitions of this broker together have used up their memory. */
  readonly isMemoryLow: () => boolean;
  /** Called once, when this instance cannot be used any more. */
  readonly onEnd: () => void;
  readonly onError: (cause: unknown, doing: string) => void;
  /** A bug. The process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export interface AcquireOptions {
  readonly maxBytes: number;
  /** See `ReadRecords`. */
  readonly maxRecords: number;
  readonly isExact: boolean;
  readonly reportsStarts?: boolean | undefined;
  readonly hasOthers?: boolean;
  /** Names the member in the events of its jobs. */
  readonly worker?: string | undefined;
  readonly meter?: ScanMeter | undefined;
  /** The member does not acknowledge records that it has received from earlier leaders, so others can get them at once. */
  readonly endsFormerLocks: boolean;
  /** The member gets transaction markers, too, unless the group inspects its records. */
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
  /** Of the whole partition. */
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

/** Reports which records a group has finished. It may learn of later changes, or not. */
export type RecordProgress = Pick<SharePartition, 'checkKnown' | 'isFinished' | 'isPinned'>;

/** `active`: a member has locked the record, and the caller wants such a record to continue. */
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

export const NOTHING: AcquiredBatches = {
  acquired: [],
  parts: [],
  sizeBytes: 0,
  offsetCount: 0,
  lockedAtMs: Infinity,
};
