// The number of waiting jobs in all partitions that this broker leads, with a fixed limit on requests and log
// reads.
//
// Contract: a call counts at most `MAX_COUNTED` partitions, new ones first and then in turn. The others
// contribute their previous count.

import { isFailure, type Clock } from '@tidemark/core';
import type { ReplicaManager } from '@tidemark/replica';
import type { GroupPartition, JobMetrics } from './job-metrics.ts';
import type { JobQueries } from './job-queries.ts';

export interface WaitingJobsOptions {
  readonly clock: Clock;
  readonly replicas: Pick<ReplicaManager, 'findPartition'>;
  readonly metrics: Pick<JobMetrics, 'queuePartitions'>;
  readonly queries: Pick<JobQueries, 'count'>;
}

const MAX_COUNTED = 32;
const PARALLEL = 8;
/**
 * Time limit for reading logs in one call. After it, each unread offset counts as a waiting job, and later
 * calls continue the read.
 */
const READ_MS = 200;

export class WaitingJobs {
  readonly #options: WaitingJobsOptions;
  /**
   * The last count of waiting jobs for each group and partition, ordered from least to most recently counted.
   */
  readonly #counts = new Map<string, number>();

  constructor(options: WaitingJobsOptions) {
    this.#options = options;
  }

  /**
   * Returns the total number of waiting jobs, or undefined until every partition has been counted. Calls must
   * not overlap.
   */
  async count(): Promise<number | undefined> {
    const { clock, queries } = this.#options;
    const [counts, partitions] = [this.#counts, this.#partitionsWithRecords()];
    for (const key of counts.keys()) if (!partitions.has(key)) counts.delete(key);
    const uncounted = [...partitions.keys()].filter((key) => !counts.has(key));
    const deadlineMs = clock.monotonicMs() + READ_MS;
    const due = [...uncounted, ...counts.keys()].slice(0, MAX_COUNTED);
    const work = async (): Promise<void> => {
      for (let key = due.shift(); key !== undefined; key = due.shift()) {
        const { groupId, address } = partitions.get(key)!;
        const jobs = await queries.count(groupId, address, deadlineMs);
        counts.delete(key);
        // Stop after an error. The total is unknown now anyway, and each further partition could run into the
        // same timeout.
        if (isFailure(jobs)) return;
        counts.set(key, jobs.waiting);
      }
    };
    await Promise.all(Array.from({ length: PARALLEL }, work));
    return counts.size < partitions.size
      ? undefined
      : [...counts.values()].reduce((sum, each) => sum + each, 0);
  }

  #partitionsWithRecords(): ReadonlyMap<string, GroupPartition> {
    const { metrics, replicas } = this.#options;
    const partitions = new Map<string, GroupPartition>();
    for (const each of metrics.queuePartitions()) {
      const found = replicas.findPartition(each.address);
      if (!isFailure(found) && found.highWatermark > found.log.logStartOffset)
        partitions.set(`${found.topicId} ${found.index} ${each.groupId}`, each);
    }
    return partitions;
  }
}
