// Decides which records of a request are dropped because other jobs hold their IDs.
//
// Contract: a record with a revision never gives its ID a second unfinished job, and is a duplicate when it is repeated.

import type { JobIdClaimRequest } from '@tidemark/replica';
import type { JobIdHolder } from './job-id-queries.ts';

/** Returns the indexes of the duplicates. `holders` are the decided jobs with the IDs of the request. */
export function duplicateJobs(request: JobIdClaimRequest, holders: readonly JobIdHolder[]): Set<number> {
  const { ids, replacing } = request;
  const holdersById = new Map<string, JobIdHolder[]>();
  for (const holder of holders) holdersById.set(holder.id, [...(holdersById.get(holder.id) ?? []), holder]);
  /** The one record that is added for each ID: the last one that replaces a job, or else the first that may have it. */
  const added = new Map([...replacing].map((at) => [ids.get(at)!, at]));
  const duplicates = new Set<number>();
  for (const [at, id] of ids) {
    const earlier = holdersById.get(id);
    if (!added.has(id) && (earlier === undefined || mayFollow(request, at, earlier))) added.set(id, at);
    if (added.get(id) !== at) duplicates.add(at);
  }
  return duplicates;
}

function mayFollow(
  { revisions, transaction }: JobIdClaimRequest,
  at: number,
  holders: readonly JobIdHolder[],
): boolean {
  const { revision = 0, predecessor } = revisions.get(at) ?? {};
  const completed =
    transaction &&
    holders.find(
      ({ partition, offset }) => partition === predecessor?.partition && offset === predecessor.offset,
    );
  // A job is completed only once, so its successor cannot be the repetition of a finished job.
  return (
    holders.every((holder) => holder.isFinished || holder === completed) &&
    (completed === undefined ? holders : [completed]).every((holder) => holder.revision < revision)
  );
}
