// The filter that a fetch names: a group, or bindings of its own.

import { failure, type Failure, isFailure } from '@tidemark/core';
import { BindingMatcher } from '@tidemark/filter';
import type { FetchRequestOutput } from '@tidemark/messages';
import type { ReaderFilter, ScanMeter } from '@tidemark/replica';
import { authorizationErrorMessage } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { requestedBindings } from '../requested-bindings.ts';

/** Undefined if the request names none. */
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

/** The records that a group gets reveal its bindings. */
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
