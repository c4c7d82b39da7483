// SecurityService.DescribeClientQuotas.

import { quotaEntity, type QuotaEntity } from '@tidemark/controller';
import type { DescribeClientQuotasResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { accessListCost } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const describeClientQuotas = defineRequest({
  name: 'DescribeClientQuotas',
  cost: accessListCost('quotas'),
  allow: onCluster('describe-configs'),
  async handle(
    context: NodeContext,
    _request: unknown,
    call: ApiCall,
  ): Promise<DescribeClientQuotasResponse> {
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const order = ({ user, clientId, ip }: QuotaEntity): string =>
      `${ip ?? ''} ${user ?? ''} ${clientId ?? ''}`;
    const work = longWork(context, call.caller);
    const quotas = await work.map([...context.metadata.image.access.quotas.values()], (quota) => ({
      quota,
      key: order(quota),
    }));
    return {
      quotas: await work.map(await work.sort(quotas), ({ quota }) => ({
        entity: quotaEntity(quota),
        values: [...quota.values]
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, value]) => ({ name, value })),
      })),
    };
  },
});
