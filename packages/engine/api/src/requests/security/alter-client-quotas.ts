// SecurityService.AlterClientQuotas.

import {
  quotaEntity,
  quotaNames,
  type QuotaAlteration,
  type QuotaName,
  quotaKey,
} from '@tidemark/controller';
import { failure, type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AlterClientQuotasRequestOutput,
  type AlterClientQuotasResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { validateIpAddress } from '../../access/ip-address-validation.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitDivided } from '../divided-command.ts';

const isQuotaName = (name: string): name is QuotaName => (quotaNames as readonly string[]).includes(name);

function alterationOf(
  context: NodeContext,
  { entity, changes }: AlterClientQuotasRequestOutput['alterations'][number],
): QuotaAlteration | Failure {
  const { ip = '' } = entity ?? {};
  const wrongAddress = ip === '' ? undefined : validateIpAddress(context, ip);
  if (wrongAddress !== undefined) return failure('INVALID_REQUEST', wrongAddress);
  const known: { name: QuotaName; value: number | null }[] = [];
  for (const { name, value } of changes) {
    if (!isQuotaName(name)) {
      return failure('INVALID_REQUEST', `${JSON.stringify(name)} is not one of ${quotaNames.join(', ')}`);
    }
    if (value !== undefined && !Number.isFinite(value)) {
      return failure('INVALID_REQUEST', `${name} is ${value}: use a number above 0`);
    }
    known.push({ name, value: value ?? null });
  }
  return { ...quotaEntity(entity ?? {}), changes: known };
}

export const alterClientQuotas = defineRequest({
  name: 'AlterClientQuotas',
  cost: perEntry,
  allow: onCluster('alter-configs'),
  async handle(
    context: NodeContext,
    request: AlterClientQuotasRequestOutput,
    call: ApiCall,
  ): Promise<AlterClientQuotasResponse> {
    const wanted = await longWork(context, call.caller).map(request.alterations, (each) =>
      alterationOf(context, each),
    );
    const results = await submitDivided(context, call, wanted, {
      key: quotaKey,
      weight: ({ changes }) => 1 + changes.length,
      command: (alterations) => ({
        type: 'alterClientQuotas',
        alterations,
        validateOnly: request.validateOnly,
        ips: alterations.map(({ ip = null }) => ip),
      }),
      results: (response) => response.results,
    });
    return {
      results: request.alterations.map(({ entity }, at) => {
        const result = results[at]!;
        return isFailure(result) ? { entity, error: failureDetail(result) } : { entity };
      }),
    };
  },
});
