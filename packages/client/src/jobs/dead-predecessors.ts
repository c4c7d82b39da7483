// Finds the dead jobs whose ID has been taken over by a later revision. A lookup by ID returns only the later
// revision, so the whole list of dead jobs has to be scanned.
import type { StoredJob } from './job-types.ts';
import type { QueueCalls } from './queues.ts';

export async function findDeadPredecessors(
  queues: QueueCalls,
  queue: string,
  { id, revision }: Pick<StoredJob, 'id' | 'revision'>,
): Promise<StoredJob[]> {
  if (revision === 0) return [];
  const found: StoredJob[] = [];
  let after: StoredJob | undefined;
  do {
    const page = await queues.listJobs(queue, 'dead', { after });
    found.push(...page.filter((job) => job.topic === queue && job.id === id && job.revision < revision));
    after = page.at(-1);
  } while (after !== undefined);
  return found;
}
