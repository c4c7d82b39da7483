// Members of classic groups name topics inside opaque bytes, which ACLs ignore. A coordinator resolves these
// names when the group changes to the consumer protocol (KIP-848), so the users of a namespace could learn
// the IDs and partitions of other topics.
import { failure, type Failure, isInNamespace } from '@tidemark/core';
import { decodeAssignment, decodeSubscription } from '@tidemark/group';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import { namespaceOfCaller } from '../../access/namespace-authorizer.ts';
import type { NodeContext } from '../../node-context.ts';

type Embedding = { readonly metadata: Uint8Array } | { readonly assignment: Uint8Array };

/**
 * Returns an error if a subscription or assignment names a topic outside of the caller's namespace. It
 * applies to groups with the protocol type `consumer`.
 */
export function checkEmbeddedTopics(
  { metadata }: NodeContext,
  caller: Caller,
  items: readonly Embedding[],
): Failure | undefined {
  const namespace = namespaceOfCaller(metadata.image.access, caller);
  if (namespace == null) return undefined;
  const other = items.flatMap(topicsOf).find((topic) => !isInNamespace(namespace, topic));
  if (other === undefined) return undefined;
  return failure('TOPIC_AUTHORIZATION_FAILED', authorizationErrorMessage(caller, 'describe', 'topic', other));
}

function topicsOf(item: Embedding): readonly string[] {
  if ('assignment' in item) {
    const decoded = decodeAssignment(item.assignment);
    return decoded.ok ? decoded.assignment.partitions.map(({ topic }) => topic) : [];
  }
  const decoded = decodeSubscription(item.metadata);
  if (!decoded.ok) return [];
  const { topics, ownedPartitions } = decoded.subscription;
  return [...topics, ...ownedPartitions.map(({ topic }) => topic)];
}
