// What a producer must be allowed to do: write to the topics and to its transactional ID.

import { failure, type Failure } from '@tidemark/core';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import { topicPermission, type TopicPermission } from '../../access/topic-permission.ts';
import type { BrokerContext } from '../../node-context.ts';

export interface ProducePermission {
  readonly principal: string;
  readonly topic: TopicPermission;
  /**
   * Returns an error if the caller may not write with this transactional ID. The empty ID of a
   * non-transactional request is always allowed.
   */
  readonly transactionalId: (id: string) => Failure | undefined;
  /** Whether the caller may process the jobs of this queue, and the queue exists. */
  readonly isWorker: (queue: string) => boolean;
}

export function producePermission(context: BrokerContext, caller: Caller): ProducePermission {
  const { authorizer, metrics } = context;
  return {
    principal: caller.principal,
    topic: topicPermission(context, caller, 'write'),
    isWorker: (queue) =>
      context.metadata.image.queue(queue) !== undefined && authorizer.allows(caller, 'read', 'group', queue),
    transactionalId: (id) => {
      if (id === '') return undefined;
      if (authorizer.allows(caller, 'write', 'transactional-id', id)) return undefined;
      metrics.security.rejectedCall('denied');
      const message = authorizationErrorMessage(caller, 'write', 'transactional-id', id);
      return failure('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message);
    },
  };
}
