// SecurityService.DescribeClientQuotas.

import { quotaEntity, type QuotaEntity } from '@tidemark/controller';
import type { DescribeClientQuotasResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';

export const describeClientQuotas = defineRequest({
  name: 'DescribeClientQuotas',
  cost: perEntry,
  allow: onCluster('describe-configs'),
  async handle(context: NodeContext): Promise<DescribeClientQuotasResponse> {
    const error = await waitForReadBarrier(context, { allowStale: false, timeoutMs: 0 });
    if (error !== undefined) return { error };
    const order = ({ user, clientId, ip }: QuotaEntity): string =>
      `${ip ?? ''} ${user ?? ''} ${clientId ?? ''}`;
    const quotas = [...context.metadata.image.access.quotas.values()].sort((a, b) =>
      order(a) < order(b) ? -1 : 1,
    );
    return {
      quotas: quotas.map((quota) => ({
        entity: quotaEntity(quota),
        values: [...quota.values]
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, value]) => ({ name, value })),
      })),
    };
  },
});
