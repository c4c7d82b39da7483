// Turns the outcome of a job into the events of the log.

import type { ShardTime } from '@tidemark/core';
import type { JobEvent, JobOutcome } from '@tidemark/queue';
import { ReportLimits } from '@tidemark/record';
import type { EventSource } from './event-log-messages.ts';
import type { RunningJob } from './running-jobs.ts';

const NO_RESULT = new Uint8Array(0);

/**
 * Returns the events for the job at `offset`, which must lie in the outcome's range. Progress reports and log
 * lines that exceed the per-attempt limits are dropped.
 */
export function eventsOfOutcome(
  { attempt, detail }: JobOutcome,
  offset: number,
  job: RunningJob,
  { topicId, partition, leaderEpoch }: EventSource,
  { nowMs, timestampMs: timeMs }: ShardTime,
): readonly JobEvent[] {
  const { name, addedMs } = job.identity;
  if (detail.type === 'completed') {
    const { worker, startedMs } = describeAttempt(job, detail);
    const result = detail.result ?? NO_RESULT;
    // This is the hot path, so the fields are listed explicitly. An object spread would cost as much as
    // encoding the event.
    return [
      {
        type: 'completed',
        topicId,
        partition,
        offset,
        leaderEpoch,
        timeMs,
        addedMs,
        name,
        attempt,
        worker,
        startedMs,
        result,
        hasSuccessor: (detail.transaction && detail.successorIds?.includes(job.identity.id)) || undefined,
      },
    ];
  }
  const common = { topicId, partition, offset, leaderEpoch, timeMs, addedMs, name, attempt };
  if (detail.type === 'cancelled') return [{ type: 'cancelled', reason: detail.reason, ...common }];
  if (detail.type === 'dead')
    return [{ type: 'dead', cause: detail.cause, error: detail.error ?? '', ...common }];
  if (detail.type === 'report') {
    const { progress, logs, isLast } = detail;
    const limits = (job.limits ??= new ReportLimits());
    const events = limits.admitLines(logs).map((line): JobEvent => ({ type: 'log', line, ...common }));
    if (progress !== undefined && (isLast || limits.admitsProgress(nowMs)))
      events.push({ type: 'progress', progress, ...common });
    return events;
  }
  const { error = '', stack = '', delayMs } = detail;
  const retryAtMs = delayMs === undefined ? undefined : timeMs + delayMs;
  return [{ type: 'failed', ...describeAttempt(job, detail), error, stack, retryAtMs, ...common }];
}

function describeAttempt(
  job: RunningJob,
  { member, worker }: { readonly member: string; readonly worker?: string | undefined },
) {
  // Use the cached delivery only if it went to this member. A late result can come from a worker that held
  // the job in an earlier delivery.
  const delivery = job.delivery?.member === member ? job.delivery : undefined;
  return { worker: worker ?? delivery?.worker ?? member, startedMs: delivery?.startedMs };
}
