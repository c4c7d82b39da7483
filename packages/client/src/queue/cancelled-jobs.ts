// Aborts the running jobs of a share consumer when a broker reports that they were cancelled.
//
// A cancellation notice can arrive before the application has taken its job, so recent notices are
// remembered.
import { partitionName } from '@tidemark/core';
import type { CancelledRecordsOutput } from '@tidemark/messages';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { QueueSettings } from '../settings/queue-settings.ts';
import type { LockedRecords } from './locked-records.ts';
import type { ShareCalls } from './share-calls.ts';
import type { ShareRecord } from './share-record.ts';

export interface CancelledJobsOptions {
  readonly settings: QueueSettings;
  readonly metadata: Pick<ClusterMetadata, 'leader'>;
  readonly calls: ShareCalls;
  /** The jobs that the application has taken, but not acknowledged yet. */
  readonly running: ReadonlySet<Pick<ShareRecord<unknown, unknown>, 'cancel' | 'locked'>>;
}

const MAX_REMEMBERED = 10_000;

const recordKey = (topicId: string, partition: number, offset: number): string =>
  `${partitionName(topicId, partition)}@${offset}`;

export class CancelledJobs {
  readonly #options: CancelledJobsOptions;
  /** Keys of the cancelled records that have not been matched with a job yet, oldest first. */
  readonly #notices = new Set<string>();

  constructor(options: CancelledJobsOptions) {
    this.#options = options;
  }

  /**
   * Returns whether a broker has reported this record as cancelled. The notice is consumed, because an
   * operator can have the record redelivered later.
   */
  take({ topicId, partition, firstOffset }: Readonly<LockedRecords>): boolean {
    return this.#notices.size > 0 && this.#notices.delete(recordKey(topicId, partition, firstOffset));
  }

  reported({ topicId, partition, offsets }: CancelledRecordsOutput): void {
    for (const offset of offsets) this.#notices.add(recordKey(topicId, partition, offset));
    for (const job of [...this.#options.running]) if (this.take(job.locked)) job.cancel();
    for (const key of this.#notices) {
      if (this.#notices.size <= MAX_REMEMBERED) break;
      this.#notices.delete(key);
    }
  }

  /**
   * Opens a stream to the leader of each running job, because cancellation notices arrive on that stream.
   * Call this when leaders may have changed. A busy consumer would otherwise contact a new leader only for
   * its next renewal.
   */
  followLeaders(): void {
    const { running, metadata, calls, settings } = this.#options;
    for (const { locked } of running) {
      const leader = metadata.leader(locked.topic, locked.partition);
      if (leader === undefined || calls.hasStream(leader.address)) continue;
      const request = { groupId: settings.groupId, memberId: locked.memberId };
      // This empty request only opens the stream. Errors are ignored, because the next renewal tries again.
      calls.acknowledge(leader.address, request, settings.requestTimeoutMs).catch(() => undefined);
    }
  }
}
