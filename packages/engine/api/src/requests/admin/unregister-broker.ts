// AdminService.UnregisterBroker: removes a broker's registration through the active controller.

import { isFailure, type BrokerId } from '@tidemark/core';
import type { UnregisterBrokerRequestOutput, UnregisterBrokerResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const unregisterBroker = defineRequest({
  name: 'UnregisterBroker',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: QuorumContext,
    request: UnregisterBrokerRequestOutput,
    call: ApiCall,
  ): Promise<UnregisterBrokerResponse> {
    const brokerId = request.brokerId as BrokerId;
    const response = await context.metadata.submit(
      { type: 'unregisterBroker', brokerId },
      requestTimeoutOf(request),
      call,
    );
    return isFailure(response) ? { error: quorumError(context, response) } : {};
  },
});
