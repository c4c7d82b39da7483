// AdminService.DescribeBackup: returns the status of the cluster's backup. As in DescribeClusterHealth, the
// response can name topics on which the caller has no permission.

import { isFailure, type Failure } from '@tidemark/core';
import { failureDetail, type DescribeBackupResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type BrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { NOT_A_BROKER } from './restore-topic.ts';

/** Calls `handle` if this broker takes the backups. Otherwise, the response names the one that does. */
export async function onBackupBroker<R extends object>(
  context: NodeContext,
  handle: (backups: BrokerContext['backups']) => Promise<R | Failure>,
): Promise<Pick<DescribeBackupResponse, 'brokerId' | 'error'> | R> {
  if (!isBrokerContext(context)) return { error: failureDetail(NOT_A_BROKER) };
  const responsible = context.backups.findBroker();
  if (isFailure(responsible)) return { error: failureDetail(responsible) };
  const { brokerId, isSelf } = responsible;
  if (!isSelf) return { brokerId };
  const outcome = await handle(context.backups);
  return isFailure(outcome) ? { error: failureDetail(outcome) } : { ...outcome, brokerId };
}

export const describeBackup = defineRequest({
  name: 'DescribeBackup',
  cost: perEntry,
  allow: onCluster('describe'),
  handle: (context: NodeContext): Promise<DescribeBackupResponse> =>
    onBackupBroker(context, async (backups) => {
      const status = await backups.describe();
      return isFailure(status) ? status : { status };
    }),
});
