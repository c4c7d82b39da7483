// SecurityService.DescribeNamespaces: needs permission to describe the cluster, except for the caller's own
// namespace.
import type { ConfigOverrides } from '@tidemark/config';
import { CLUSTER_RESOURCE, type MetadataImage, namespaceNotFound } from '@tidemark/controller';
import { namespacePart, TidemarkError } from '@tidemark/core';
import {
  type DescribeNamespacesRequestOutput,
  type DescribeNamespacesResponse,
  failureDetail,
  type NamespaceLimits,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import { namespaceOfCaller } from '../../access/namespace-authorizer.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { anonymousListeners, NOT_A_BROKER } from './namespace-requests.ts';

export const describeNamespaces = defineRequest({
  name: 'DescribeNamespaces',
  cost: perEntry,
  allow: checkedByHandler,
  async handle(
    context: NodeContext,
    request: DescribeNamespacesRequestOutput,
    { caller }: ApiCall,
  ): Promise<DescribeNamespacesResponse> {
    const own = namespaceOfCaller(context.metadata.image.access, caller);
    const wanted = request.namespace || (own ?? '');
    if (wanted !== own && !context.authorizer.allows(caller, 'describe', 'cluster', CLUSTER_RESOURCE)) {
      context.metrics.security.rejectedCall('denied');
      throw new TidemarkError(
        'CLUSTER_AUTHORIZATION_FAILED',
        authorizationErrorMessage(caller, 'describe', 'cluster'),
      );
    }
    if (!isBrokerContext(context)) return { error: failureDetail(NOT_A_BROKER) };
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const { image } = context.metadata;
    const found = [...image.access.namespaces.values()]
      .filter(({ name }) => wanted === '' || name === wanted)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    if (wanted !== '' && found.length === 0) return { error: failureDetail(namespaceNotFound(wanted)) };
    const { limiter } = context.namespaces;
    if (found.length > 0) await limiter.measure();
    const [users, counts] = [usersByNamespace(image), countsByPrefix(image)];
    return {
      namespaces: found.map(({ name, limits, topicDefaults, groupDefaults, isDeleting }) => ({
        namespace: name,
        users: users.get(name)?.sort() ?? [],
        limits: limits as NamespaceLimits,
        topicDefaults: defaultsResponse(topicDefaults),
        groupDefaults: defaultsResponse(groupDefaults),
        deleting: isDeleting,
        ...counts.get(name),
        storageBytes: limiter.used(name, 'storageBytes'),
        anonymousListeners: own === undefined ? anonymousListeners(context, name) : [],
      })),
      lockedUsers: wanted === '' ? (users.get(null)?.sort() ?? []) : [],
    };
  },
});

const defaultsResponse = (defaults: ConfigOverrides) =>
  Array.from(defaults, ([name, value]) => ({ name, value }));

function usersByNamespace({ access }: MetadataImage): ReadonlyMap<string | null, string[]> {
  const users = new Map<string | null, string[]>();
  for (const { principal, namespace } of access.namespaceUsers.values()) {
    const user = principal.replace(/^User:/, '');
    const known = users.get(namespace);
    if (known === undefined) users.set(namespace, [user]);
    else known.push(user);
  }
  return users;
}

function countsByPrefix(image: MetadataImage) {
  const counts = new Map<string, { topicCount: number; partitionCount: number }>();
  for (const { name, partitions } of image.topics()) {
    const prefix = namespacePart(name);
    const { topicCount = 0, partitionCount = 0 } = counts.get(prefix) ?? {};
    counts.set(prefix, { topicCount: topicCount + 1, partitionCount: partitionCount + partitions.length });
  }
  return counts;
}
