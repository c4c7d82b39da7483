// Types of `admin.queues`.
import type { RecordHeader } from '@tidemark/record';
import type { TopicPartition } from '../metadata/cluster-info.ts';

export const jobStates = ['waiting', 'delayed', 'active', 'retrying', 'dead'] as const;

/**
 * - `waiting`: no attempt has counted yet, or the job was postponed and is due again. Includes jobs that wait
 *   for an earlier one with the same key.
 * - `delayed`: added with a delay or postponed by a worker, and not due yet. A cron schedule is not a job
 *   until it is due.
 * - `active`: locked by a worker.
 * - `retrying`: an attempt has failed. The job waits for its backoff or for a worker.
 * - `dead`: failed permanently, and neither resent nor discarded.
 */
export type JobState = (typeof jobStates)[number];

/** `waiting-children`: the parent in a flow, some of whose children have not ended. */
export type StoredJobState = JobState | 'waiting-children';
export const storedJobStates: readonly StoredJobState[] = [...jobStates, 'waiting-children'];

export interface JobCounts extends Readonly<Record<JobState, number>> {
  /** The number of jobs in the state `waiting-children`. Absent if there are none. */
  readonly waitingChildren?: number;
  /**
   * Only present if `waiting` or `dead` may be too high, for example while a new leader is still counting a
   * large backlog.
   */
  readonly isUpperBound?: true;
}

export interface JobWorker {
  /** The worker's member ID in the share group, as shown by `tidemark group describe`. */
  readonly memberId: string;
  /** `client.id`. Undefined if the worker has left the group. */
  readonly clientId: string | undefined;
  /** The address from which the worker connects. Undefined if the worker has left the group. */
  readonly host: string | undefined;
}

export interface JobLocation extends TopicPartition {
  readonly topicId: string;
  readonly offset: number;
}

export interface JobRecord extends JobLocation {
  /** The leader epoch in which the record was appended, or -1 if the record is deleted. */
  readonly leaderEpoch: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** A job as the brokers know it, with its data as bytes. */
export interface StoredJob {
  /**
   * The ID with which the job was added. A job that was added without an ID gets one derived from the
   * position of its original record.
   */
  readonly id: string;
  /** The option `revision` of `add`, or 0. */
  readonly revision: number;
  /** Undefined if the job was added without a name. */
  readonly name: string | undefined;
  readonly state: StoredJobState;
  /**
   * Only present for a delayed job that a worker has postponed. It keeps its place among the jobs with its
   * key.
   */
  readonly isPostponed?: true;
  /** Only present for a child in a flow. */
  readonly parent?: { readonly queue: string; readonly id: string };
  readonly key: string | undefined;
  /** The bound topic to which the job was sent, or the name of the queue if it was added directly. */
  readonly topic: string;
  /** Undefined if the job was sent without a routing key. */
  readonly routingKey: string | undefined;
  /** The number of attempts so far, including a running one. */
  readonly attempts: number;
  /** The worker that is running an active job, or that ran the last attempt of a retrying job. */
  readonly worker: JobWorker | undefined;
  /**
   * Why the last attempt failed. In a plain share group (not a queue), this information is lost when the
   * partition's leader changes.
   */
  readonly lastError: string | undefined;
  /**
   * The limit, such as a full queue, that keeps the job's result from being committed. Only present for an
   * active job whose handler has succeeded.
   */
  readonly blockedBy?: string;
  /**
   * The time since the job was added or became due, or since it ended if it has ended. 0 for a job that has
   * not been due yet.
   */
  readonly ageMs: number;
  /** When a delayed job is due, or the backoff of a retrying one ends. */
  readonly dueAt: Date | undefined;
  /** The record that stores the job. For a dead job, this is the record in the dead-letter topic. */
  readonly record: JobRecord;
}
