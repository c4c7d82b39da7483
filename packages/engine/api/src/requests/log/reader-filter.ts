// Resolves the record filter of a fetch, which comes either from a group or from bindings in the request
// itself.

import { failure, type Failure, isFailure } from '@tidemark/core';
import { BindingMatcher } from '@tidemark/filter';
import type { FetchRequestOutput } from '@tidemark/messages';
import type { ReaderFilter, ScanMeter } from '@tidemark/replica';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { requestedBindings } from '../requested-bindings.ts';

/**
 * Returns the filter that the request specifies, or undefined if it specifies neither a group nor inline
 * bindings.
 */
export function readerFilterOf(
  context: BrokerContext,
  caller: Caller,
  { groupId = '', inlineBindings }: Pick<FetchRequestOutput, 'groupId' | 'inlineBindings'>,
  meter: ScanMeter,
): ReaderFilter | Failure | undefined {
  const denied = groupId === '' ? undefined : checkReaderGroup(context, caller, groupId);
  if (denied !== undefined) return denied;
  if (inlineBindings === null) return groupId === '' ? undefined : { groupId, bindings: undefined, meter };
  if (groupId !== '')
    return failure(
      'INVALID_REQUEST',
      'the fetch has both group_id and inline_bindings: set only one of them',
    );
  const startedMs = context.clock.monotonicMs();
  const bindings = requestedBindings(inlineBindings.bindings);
  const filter = isFailure(bindings) ? bindings : { groupId, bindings: new BindingMatcher(bindings), meter };
  meter.charge(context.clock.monotonicMs() - startedMs, 0);
  return filter;
}

/**
 * Requires `describe` on the group whose filter a reader uses, because the filtered records reveal the
 * group's bindings.
 */
export function checkReaderGroup(
  { authorizer, metrics }: BrokerContext,
  caller: Caller,
  groupId: string,
): Failure | undefined {
  if (authorizer.allows(caller, 'describe', 'group', groupId)) return undefined;
  metrics.security.rejectedCall('denied');
  return failure(
    'GROUP_AUTHORIZATION_FAILED',
    authorizationErrorMessage(caller, 'describe', 'group', groupId),
  );
}
