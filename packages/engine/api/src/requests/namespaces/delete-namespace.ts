// SecurityService.DeleteNamespace: locks the namespace's users and then deletes its contents. Every step is
// idempotent, so an interrupted deletion can be retried.
import { failure, type Failure, isFailure } from '@tidemark/core';
import {
  type DeleteNamespaceRequestOutput,
  type DeleteNamespaceResponse,
  failureDetail,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { type BrokerContext, isBrokerContext, type NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { submitToController } from '../controller-submit.ts';
import { NOT_A_BROKER } from './namespace-requests.ts';

export const deleteNamespace = defineRequest({
  name: 'DeleteNamespace',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { namespace: name }: DeleteNamespaceRequestOutput,
    call: ApiCall,
  ): Promise<DeleteNamespaceResponse> {
    if (!isBrokerContext(context)) return { error: failureDetail(NOT_A_BROKER) };
    const closed = await submitToController(context, call, { type: 'closeNamespace', name }, 0);
    if (isFailure(closed)) return { error: failureDetail(closed) };
    const failed = await purge(context, name, call);
    if (failed === undefined) return {};
    const message = `the users of namespace ${name} are locked, but its deletion is not complete (${failed.message}): delete it again`;
    return { error: failureDetail(failure(failed.error, message)) };
  },
});

async function purge(context: BrokerContext, name: string, call: ApiCall): Promise<Failure | undefined> {
  // Wait for all brokers before deleting anything, because a broker that has not locked the users yet would
  // let them create groups again.
  const failed =
    (await waitForBrokersToApply(context, call)) ?? (await context.namespaces.contents.delete(name));
  if (failed !== undefined) return failed;
  for (;;) {
    const step = await submitToController(context, call, { type: 'purgeNamespace', name }, 0);
    if (isFailure(step)) return step;
    if (step.isDone) return undefined;
  }
}
