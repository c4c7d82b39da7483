// What the requests about job IDs have in common.

import { isFailure, type Failure } from '@tidemark/core';
import { failureDetail, MalformedRequest, type ErrorDetail } from '@tidemark/messages';
import type { Partition } from '@tidemark/replica';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { longWork } from '../../scheduling.ts';
import { checkPartitionAddress, type WirePartition } from '../partition-validation.ts';

const MAX_JOBS = 1_000;

/** Calls `handle` for each job whose partition is on this broker. Throws `MalformedRequest`. */
export function forEachJob<Wire extends WirePartition, Fields extends object>(
  { replicas, scheduler }: BrokerContext,
  caller: Caller,
  jobs: readonly Wire[],
  handle: (wire: Wire, partition: Partition) => Promise<Fields | Failure>,
): Promise<(WirePartition & (Fields | { readonly error: ErrorDetail }))[]> {
  if (jobs.length > MAX_JOBS) {
    throw new MalformedRequest(`the request has ${jobs.length} jobs, above the limit of ${MAX_JOBS}`);
  }
  return longWork({ scheduler }, caller).inSlices(jobs, (slice) =>
    Promise.all(
      slice.map(async (wire) => {
        const address = checkPartitionAddress(wire);
        const found = isFailure(address) ? address : replicas.findPartition(address);
        const fields = isFailure(found) ? found : await handle(wire, found);
        const { topic, topicId } = isFailure(found) ? wire : found;
        return {
          topic,
          topicId,
          partition: wire.partition,
          ...(isFailure(fields) ? { error: failureDetail(fields) } : fields),
        };
      }),
    ),
  );
}
