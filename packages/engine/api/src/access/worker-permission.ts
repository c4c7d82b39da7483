// Checks that a caller may work on a queue, so that its stream can end with a status instead of waiting for jobs.

import { TidemarkError } from '@tidemark/core';
import type { NodeContext } from '../node-context.ts';
import { authorizationErrorMessage, withHint } from './authorization-messages.ts';
import type { Caller } from './caller.ts';

const ERRORS = { group: 'GROUP_AUTHORIZATION_FAILED', topic: 'TOPIC_AUTHORIZATION_FAILED' } as const;

export function checkWorkerPermission(
  { authorizer, metrics }: Pick<NodeContext, 'authorizer' | 'metrics'>,
  caller: Caller,
  queue: string,
): TidemarkError | undefined {
  const type = (['group', 'topic'] as const).find((each) => !authorizer.allows(caller, 'read', each, queue));
  if (type === undefined) return undefined;
  metrics.security.rejectedCall('denied');
  return new TidemarkError(
    ERRORS[type],
    withHint(authorizationErrorMessage(caller, 'read', type, queue), authorizer, caller),
  );
}
