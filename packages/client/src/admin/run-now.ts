// Ends the delay or the backoff of a job.
import { logService, throwFromDetail } from '@tidemark/grpc';
import type { AdminContext } from './admin-context.ts';
import type { StoredJob } from './job-types.ts';
import type { JobAdmin } from './jobs.ts';

/** Resolves with false for a job in another state, and for a delayed one that was cancelled meanwhile. */
export async function runJobNow(
  { leaders, settings }: AdminContext,
  { schedules }: JobAdmin,
  queue: string,
  { state, isPostponed, record: { topic, topicId, partition, offset } }: StoredJob,
): Promise<boolean> {
  // The time 0 is in the past for every clock.
  if (state === 'delayed' && !isPostponed)
    return (await schedules.reschedule({ topic, topicId, partition, offset }, 0)) !== 'CANCELLED';
  if (state !== 'retrying' && !isPostponed) return false;
  const partitions = [{ topic, topicId, partition, offsets: [offset] }];
  const request = { groupId: queue, partitions, endsDelays: true };
  await leaders.call(
    partitions,
    async (channel, _partitions, timeoutMs) => {
      const response = await channel.unary(logService.ShareRedeliver, request, { timeoutMs });
      throwFromDetail(response.error);
      return response;
    },
    settings.apiTimeoutMs,
  );
  return true;
}
