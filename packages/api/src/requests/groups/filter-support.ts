// Keeps consumers out of a group with bindings or a filter if they would get all records: Kafka's Fetch request does not name the group.

import { failure, type ErrorName, type Failure } from '@tidemark/core';
import type { BrokerContext } from '../../node-context.ts';

/** `error`: what the clients of the request's protocol understand. */
export function checkFilterSupport(
  { replicas }: BrokerContext,
  { groupId, supportsFilters = false }: { readonly groupId: string; readonly supportsFilters?: boolean },
  error: ErrorName,
): Failure | undefined {
  if (
    supportsFilters ||
    !replicas.image.allows('consumerFilters') ||
    replicas.groupSelectors.getsAllNewRecords(groupId)
  )
    return undefined;
  return failure(
    error,
    `group ${groupId} has bindings or a filter, but this consumer would get all records: use a share consumer, the current Tidemark client, or another group; or remove the filter and add a fanout binding`,
  );
}
