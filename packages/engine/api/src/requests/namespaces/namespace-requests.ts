// What the requests about namespaces have in common.
import { brokerListeners, requiresAuthentication } from '@tidemark/config';
import { CLUSTER_RESOURCE } from '@tidemark/controller';
import { failure } from '@tidemark/core';
import { ANONYMOUS_CALLER } from '../../access/caller.ts';
import type { NodeContext } from '../../node-context.ts';

export const NOT_A_BROKER = failure(
  'BROKER_NOT_AVAILABLE',
  'this node is only a controller: send the request to a broker',
);

export const principalOf = (user: string): string => `User:${user}`;

/** The listeners of this node on which a client can get around the namespace by not authenticating. */
export function anonymousListeners({ authorizer, config }: NodeContext, namespace: string): string[] {
  const hasAccess =
    authorizer.allows(ANONYMOUS_CALLER, 'describe', 'topic', `${namespace}.`) ||
    authorizer.allows(ANONYMOUS_CALLER, 'alter', 'cluster', CLUSTER_RESOURCE);
  if (!hasAccess) return [];
  return brokerListeners(config)
    .filter(({ kind, name }) => kind !== 'PEER' && kind !== 'HTTP' && !requiresAuthentication(config, name))
    .map(({ name }) => name);
}
