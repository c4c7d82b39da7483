// Checks topic permissions in handlers whose requests name topics at several levels or over time.

import type { MetadataImage } from '@tidemark/controller';
import { type AclOperation, failure, type Failure, type TopicId } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import type { TopicNameResolver } from './access-rule.ts';
import { topicAuthorizationErrorMessage, withHint } from './authorization-messages.ts';
import type { Caller } from './caller.ts';

/**
 * A request can name a topic by name, by id or by both, in which case both are checked. Returns undefined if
 * access is allowed or the id is unknown.
 */
export type TopicPermission = (wire: {
  readonly topic: string;
  readonly topicId: string;
}) => Failure | undefined;

export function topicPermission(
  { authorizer, metadata, metrics }: Pick<NodeContext, 'authorizer' | 'metadata' | 'metrics'>,
  caller: Caller,
  operation: AclOperation,
): TopicPermission {
  const isDenied = (topic: string): boolean => !authorizer.allows(caller, operation, 'topic', topic);
  const isKnown = (topic: string): boolean => authorizer.allows(caller, 'describe', 'topic', topic);
  const topicNames = topicNameResolver(() => metadata.image);
  return (wire) => {
    // This check is repeated on every call, because a user can be added to a namespace while its stream is
    // open.
    if (!authorizer.restricts(caller)) return undefined;
    const denied = topicNames(wire).find(isDenied);
    if (denied === undefined) return undefined;
    metrics.security.rejectedCall('denied');
    const topic = { denied, given: wire.topic, topicId: wire.topicId };
    return failure(
      'TOPIC_AUTHORIZATION_FAILED',
      withHint(topicAuthorizationErrorMessage(caller, operation, topic, isKnown), authorizer, caller),
    );
  };
}

/** Returns the names of the topics that a request item refers to. Unknown ids have no name. */
export function topicNameResolver(image: () => MetadataImage): TopicNameResolver {
  return ({ topic, name, topicId = '' }) => {
    const given = topic ?? name ?? '';
    const byId = topicId === '' ? undefined : image().topicById(topicId as TopicId)?.name;
    const named = given === '' ? [] : [given];
    return byId === undefined || byId === given ? named : [...named, byId];
  };
}
