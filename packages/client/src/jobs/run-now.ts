// Ends the delay or the backoff of a job.
import { logService, throwFromDetail } from '@tidemark/grpc';
import type { AdminContext } from '../admin/admin-context.ts';
import type { StoredJob } from './job-types.ts';
import type { JobAdmin } from './jobs.ts';

/**
 * Makes a delayed or retrying job due at once. Resolves with false if the job is in any other state, or was
 * delayed and has been cancelled meanwhile.
 */
export async function runJobNow(
  { leaders, settings }: AdminContext,
  { schedules }: JobAdmin,
  queue: string,
  { state, isPostponed, record: { topic, topicId, partition, offset } }: StoredJob,
): Promise<boolean> {
  // Reschedule to time 0, which is in the past regardless of clock skew between the client and the broker.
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
