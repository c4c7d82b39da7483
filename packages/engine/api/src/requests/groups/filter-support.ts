// Keeps consumers that cannot use filters out of groups with bindings or a filter. A Kafka consumer would
// receive all records, because Kafka's Fetch request does not name the group.

import type { BindingChange } from '@tidemark/coordinators';
import { failure, type ErrorName, type Failure } from '@tidemark/core';
import type { BrokerContext } from '../../node-context.ts';
import { groupIdOf } from './group-requests.ts';

/**
 * Rejects a consumer without filter support if its group filters records. The caller passes an `error` that
 * clients of its protocol understand.
 */
export function checkFilterSupport(
  { replicas }: BrokerContext,
  { groupId, supportsFilters = false }: { readonly groupId: string; readonly supportsFilters?: boolean },
  error: ErrorName,
): Failure | undefined {
  if (supportsFilters || replicas.groupSelectors.getsAllNewRecords(groupId)) return undefined;
  return failure(
    error,
    `group ${groupId} has bindings or a filter, but this consumer would get all records: use a share consumer, the current Tidemark client, or another group; or remove the filter and add a fanout binding`,
  );
}

/**
 * Returns NON_EMPTY_GROUP if the change of bindings would lock out Kafka consumers that are running in the
 * group. Only the group's coordinator can detect these consumers.
 */
export function checkKafkaMembers(context: BrokerContext, change: BindingChange): Failure | undefined {
  const { groupId } = change;
  if (!beginsFiltering(context, change)) return undefined;
  const described = context.groups.describe(groupIdOf(groupId));
  if (!described.ok || described.group.type === 'share') return undefined;
  const clientIds = new Set(described.group.members.map(({ clientId }) => clientId));
  for (const { endpoint, groupIds, identity } of context.connections.all()) {
    if (endpoint.protocol !== 'kafka' || !groupIds.has(groupId) || !clientIds.has(identity.clientId))
      continue;
    return failure(
      'NON_EMPTY_GROUP',
      `this change would stop the Kafka consumer "${identity.clientId}" at ${endpoint.host} in group ${groupId}, which cannot apply bindings: replace the Kafka consumers with Tidemark's client first, or bind another group`,
    );
  }
  return undefined;
}

function beginsFiltering(
  { metadata, replicas }: BrokerContext,
  { operation, groupId, topic, bindings }: BindingChange,
): boolean {
  if (bindings.length === 0 || !replicas.groupSelectors.getsAllNewRecords(groupId)) return false;
  const isBound = metadata.image.boundTopics(groupId).some(({ name }) => name === topic);
  const hasFanout = bindings.some(({ type }) => type === 'fanout');
  return operation === 'add' ? !isBound && !hasFanout : isBound && hasFanout;
}
