// Counts and lists the jobs of share groups in the partitions that this broker leads.
//
// Contract: all counts of a partition are from the same moment, so each job is counted in exactly one state.
// If the group has never read a partition, its committed records are counted from the start of the log or
// from the first binding, as a queue would read them. Because metrics request counts constantly, a count
// never reads the backlog in the object store, but takes each offset there as one job.

import type { ScheduleCallResponse, ScheduleClient } from '@tidemark/coordinators';
import { failure, isFailure, type Clock, type Failure } from '@tidemark/core';
import { JobStates } from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import type { Partition, ReplicaManager, PartitionAddress } from '@tidemark/replica';
import { jobSelection } from '../scan/job-selection.ts';
import { checkLeaderCaughtUp } from '../scan/scan-records.ts';
import type { SharePartitions } from '../share-partition/share-partitions.ts';
import { BacklogCounter } from './backlog-counter.ts';
import { readJobPage, type JobPage, type JobRange, type JobView } from './job-page.ts';

export interface JobQueriesOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'findPartition' | 'routes'>;
  readonly sharePartitions: Pick<SharePartitions, 'cancelledJobs' | 'observe'>;
  readonly schedules: Pick<ScheduleClient, 'sendWithTimeout' | 'isUsed'>;
}

export interface PartitionJobCounts {
  readonly ok: true;
  readonly waiting: number;
  readonly delayed: number;
  readonly waitingChildren: number;
  readonly active: number;
  readonly postponed: number;
  /**
   * Number of active jobs whose handlers have succeeded, but whose results cannot be committed yet because of
   * a limit, such as a full target queue.
   */
  readonly blocked: number;
  readonly retrying: number;
  /**
   * Number of permanently failed jobs whose dead letters cannot be written at present. If dead-letter writes
   * are working, a failed job counts as active until its dead letter is stored.
   */
  readonly dead: number;
  /** True if `waiting` is only an upper bound, for example because a part of the log was not read. */
  readonly isUpperBound: boolean;
  /** The timestamp of the first waiting job, or of a later record if that job is only in the object store. */
  readonly oldestWaitingMs: number | undefined;
}

interface View extends JobView {
  readonly isInspected: boolean;
  readonly hasPausedDeadLetters: boolean;
  /** WeakMap key of the cached `BacklogCounter`. The cache is garbage collected together with this object. */
  readonly owner: object;
}

const LIST_MS = 2_000;
const SCHEDULES_TIMEOUT_MS = 5_000;

export class JobQueries {
  readonly #options: JobQueriesOptions;
  readonly #counters = new WeakMap<object, BacklogCounter>();

  constructor(options: JobQueriesOptions) {
    this.#options = options;
  }

  /**
   * Counts the group's jobs in one partition by state. At the monotonic time `deadlineMs`, it stops reading
   * the log and returns an upper bound.
   */
  async count(
    groupId: string,
    address: PartitionAddress,
    deadlineMs: number,
  ): Promise<PartitionJobCounts | Failure> {
    const view = await this.view(groupId, address, deadlineMs);
    if (isFailure(view)) return view;
    const { partition, jobs, selection } = view;
    const scheduled = await this.#scheduled(partition);
    if (isFailure(scheduled)) return scheduled;
    // Take all counts and the high watermark without an await in between, so that they are consistent. The
    // log below the high watermark does not change, so it can be read afterwards.
    const { waiting, active, postponed, retrying, dead } = jobs.count();
    const { cancelledCount } = jobs;
    const waitingChildren = scheduled?.heldCount ?? 0;
    const delayed =
      scheduled === undefined ? 0 : Math.max(0, undelivered(partition, scheduled) - waitingChildren);
    const { logStartOffset, localLogStartOffset, localCompleteFrom, remote } = partition.log;
    const from = Math.max(jobs.endOffset, localCompleteFrom);
    const remoteCount = from - Math.max(jobs.endOffset, logStartOffset);
    const isOldestRemote =
      localLogStartOffset > logStartOffset && jobs.next('waiting', logStartOffset) < localLogStartOffset;
    const range = { selection, from, to: partition.highWatermark, deadlineMs };
    const backlog = await this.#getOrCreateCounter(view).count(range);
    if (isFailure(backlog)) return backlog;
    // With a filter, cancelled jobs are not subtracted, because the filter may already have excluded them
    // from the count.
    const subtracted = selection.filter === undefined ? cancelledCount : 0;
    const waitingCount = waiting + remoteCount + backlog.count - subtracted;
    const oldest = {
      state: 'waiting',
      fromOffset: localLogStartOffset,
      endOffset: range.to,
      maxCount: 1,
    } as const;
    const first = waitingCount === 0 ? undefined : await readJobPage(view, oldest);
    if (isFailure(first)) return first;
    const timestamps = first?.jobs.map(({ record }) => record.timestampMs) ?? [];
    if (isOldestRemote && waitingCount > 0) timestamps.push(remote!.state.maxTimestampMs);
    return {
      ok: true,
      waiting: waitingCount,
      delayed,
      waitingChildren,
      active: view.hasPausedDeadLetters ? active : active + dead,
      postponed,
      blocked: jobs.blocked.count,
      retrying,
      dead: view.hasPausedDeadLetters ? dead : 0,
      isUpperBound:
        remoteCount > 0 || backlog.isUpperBound || !view.isInspected || subtracted < cancelledCount,
      oldestWaitingMs: timestamps.find((ms) => ms >= 0),
    };
  }

  async list(
    groupId: string,
    address: PartitionAddress,
    range: JobRange,
  ): Promise<(JobPage & { readonly topicId: string }) | Failure> {
    const view = await this.view(groupId, address, this.#options.clock.monotonicMs() + LIST_MS);
    if (isFailure(view)) return view;
    const { topicId, log } = view.partition;
    // Until the leader has inspected the records, it cannot tell all finished jobs from waiting ones, and
    // would list some as waiting.
    if (!view.isInspected && (range.state ?? 'waiting') === 'waiting') {
      return failure(
        'OFFSET_NOT_AVAILABLE',
        `the leader is still loading the jobs of ${log.name}: try again`,
      );
    }
    // Dead jobs are listed here only while dead-letter writes are paused. Otherwise they are about to appear
    // in the dead-letter topic, and are listed from there.
    const isEmpty = range.state === 'dead' && !view.hasPausedDeadLetters;
    const page = await readJobPage(view, isEmpty ? { ...range, endOffset: 0 } : range);
    return isFailure(page) ? page : { ...page, topicId };
  }

  /**
   * Returns a view of the states of a group's records. First, until `deadlineMs`, it inspects the records
   * whose state depends on their content.
   */
  async view(groupId: string, address: PartitionAddress, deadlineMs: number): Promise<View | Failure> {
    const { clock, codecs, replicas, sharePartitions } = this.#options;
    const partition = replicas.findPartition(address);
    if (isFailure(partition)) return partition;
    const observed = await sharePartitions.observe(groupId, address, deadlineMs);
    if (isFailure(observed) && observed.error !== 'RESOURCE_NOT_FOUND') {
      if (observed.error !== 'FENCED_STATE_EPOCH') return observed;
      return failure('OFFSET_NOT_AVAILABLE', 'the offsets of the group were just changed: try again');
    }
    const error = checkLeaderCaughtUp(partition);
    if (error !== undefined) return error;
    if (!isFailure(observed)) {
      const { records, settings, hasPausedDeadLetters } = observed;
      const { jobs, isInspected } = records;
      const selection = jobSelection(settings);
      return { partition, clock, codecs, jobs, selection, isInspected, hasPausedDeadLetters, owner: records };
    }
    const { leading } = partition;
    const cancelled = groupId === partition.topic ? await sharePartitions.cancelledJobs?.(partition) : [];
    if (isFailure(cancelled)) return failure('OFFSET_NOT_AVAILABLE', cancelled.message);
    const route = replicas.routes.stored(partition, groupId);
    return {
      partition,
      clock,
      codecs,
      jobs: JobStates.unread(route?.startOffset(0) ?? partition.log.logStartOffset, cancelled),
      selection: { isCommitted: true, filter: route },
      isInspected: true,
      hasPausedDeadLetters: false,
      owner: route ?? leading!,
    };
  }

  #getOrCreateCounter({ owner, partition, clock, codecs }: View): BacklogCounter {
    const counter = this.#counters.get(owner) ?? new BacklogCounter({ partition, clock, codecs });
    this.#counters.set(owner, counter);
    return counter;
  }

  async #scheduled({
    topicId,
    index,
  }: Partition): Promise<ScheduleCallResponse<'count'> | Failure | undefined> {
    const { schedules } = this.#options;
    if (!schedules.isUsed) return undefined;
    const destination = { topicId, partition: index };
    return schedules.sendWithTimeout('count', { destination }, SCHEDULES_TIMEOUT_MS);
  }
}

/**
 * Returns how many scheduled records are not in the log yet. The coordinator's count can include records that
 * it has just appended, because it learns of their commit later. Its producer's last sequence number in the
 * log shows how many to subtract.
 */
function undelivered({ log, highWatermark }: Partition, scheduled: ScheduleCallResponse<'count'>): number {
  const { count, producerId, producerEpoch, sequence } = scheduled;
  const last = log.producers
    .get(producerId)
    ?.batches.findLast(({ lastOffset }) => lastOffset < highWatermark);
  if (last?.epoch !== producerEpoch) return count;
  // The signed difference of two sequences, which wrap around at 2^31.
  const delivered = ((last.lastSequence + 1 - sequence) << 1) >> 1;
  return Math.max(0, count - Math.max(0, delivered));
}
