// AdminService.UnregisterBroker: removes a broker's registration through the active controller.

import { isFailure, type BrokerId } from '@tidemark/core';
import type { UnregisterBrokerRequestOutput, UnregisterBrokerResponse } from '@tidemark/messages';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import { timeoutOf } from '../within-time.ts';
import { onCluster } from '../../access/access-rule.ts';
import { type Call, defineRequest } from '../../request.ts';

export const unregisterBroker = defineRequest({
  name: 'UnregisterBroker',
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: UnregisterBrokerRequestOutput,
    call: Call,
  ): Promise<UnregisterBrokerResponse> {
    const brokerId = request.brokerId as BrokerId;
    const answer = await context.metadata.submit(
      { type: 'unregisterBroker', brokerId },
      timeoutOf(request),
      call,
    );
    return isFailure(answer) ? { error: quorumError(context, answer) } : {};
  },
});
