// Decides which records of a produce request are dropped as duplicates, because other jobs hold their IDs.
//
// Contract: a record with a higher revision can reuse an ID, but never creates a second unfinished job with
// that ID. Sending the same revision again yields a duplicate.

import type { JobIdClaimRequest } from '@tidemark/replica';
import type { JobIdHolder } from './job-id-queries.ts';

/**
 * Returns the indexes of the request's duplicate records. `holders` are the existing jobs that have the same
 * IDs.
 */
export function duplicateJobs(request: JobIdClaimRequest, holders: readonly JobIdHolder[]): Set<number> {
  const { ids, replacing } = request;
  const holdersById = new Map<string, JobIdHolder[]>();
  for (const holder of holders) holdersById.set(holder.id, [...(holdersById.get(holder.id) ?? []), holder]);
  /**
   * Map from each ID to the index of the one record that is added for it: the last record that replaces a
   * job, or else the first record that may take the ID.
   */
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
  // If this transaction completes the predecessor, only the predecessor's revision is compared. A job is
  // completed only once, so its successor cannot be a retry of some other finished job.
  return (
    holders.every((holder) => holder.isFinished || holder === completed) &&
    (completed === undefined ? holders : [completed]).every((holder) => holder.revision < revision)
  );
}
