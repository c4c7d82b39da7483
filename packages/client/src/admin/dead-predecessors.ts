// Finds the dead jobs whose ID a later revision has taken. The ID no longer leads to them, so this reads the
// list of dead jobs.
import type { Admin } from './admin.ts';
import type { StoredJob } from './job-types.ts';

export async function findDeadPredecessors(
  { queues }: Admin,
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
