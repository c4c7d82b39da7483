// SecurityService.UnlockUser: makes a former user of a namespace an ordinary user.
import { isFailure } from '@tidemark/core';
import { failureDetail, type UnlockUserRequestOutput, type UnlockUserResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { submitToController } from '../controller-submit.ts';
import { principalOf } from './namespace-requests.ts';

export const unlockUser = defineRequest({
  name: 'UnlockUser',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { user }: UnlockUserRequestOutput,
    call: ApiCall,
  ): Promise<UnlockUserResponse> {
    const response = await submitToController(
      context,
      call,
      { type: 'unlockUser', principal: principalOf(user) },
      0,
    );
    return isFailure(response) ? { error: failureDetail(response) } : {};
  },
});
