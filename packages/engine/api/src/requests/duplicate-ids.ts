// Limits how often a request repeats an ID. It takes a few bytes in a request, but its result can take
// megabytes. The results for distinct IDs are bounded by the state of the broker.

import { failure, type Failure } from '@tidemark/core';

const MAX_DUPLICATES = 1_000;

/**
 * Returns INVALID_REQUEST if there are too many duplicates. `what` is the plural for the message, such as
 * `groups`.
 */
export function checkDuplicateIds(ids: readonly string[], what: string): Failure | undefined {
  const duplicates = ids.length - new Set(ids).size;
  if (duplicates <= MAX_DUPLICATES) return undefined;
  return failure(
    'INVALID_REQUEST',
    `the request has ${duplicates} duplicate ${what}, above the limit of ${MAX_DUPLICATES}: name each one once`,
  );
}
