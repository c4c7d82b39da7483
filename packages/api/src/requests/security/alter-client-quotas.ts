// SecurityService.AlterClientQuotas.

import { failure, type Failure, isFailure } from '@tidemark/core';
import { quotaEntity, quotaNames, type QuotaAlteration, type QuotaName } from '@tidemark/controller';
import {
  failureDetail,
  type AlterClientQuotasRequestOutput,
  type AlterClientQuotasResponse,
} from '@tidemark/messages';
import type { NodeContext } from '../../node.ts';
import { addressProblem } from '../../access/address-problem.ts';
import { decided, inPlace } from '../decided.ts';
import { onCluster } from '../../access/access-rule.ts';
import { type Call, defineRequest } from '../../request.ts';

const isQuotaName = (name: string): name is QuotaName => (quotaNames as readonly string[]).includes(name);

function alterationOf(
  context: NodeContext,
  { entity, changes }: AlterClientQuotasRequestOutput['alterations'][number],
): QuotaAlteration | Failure {
  const { ip = '' } = entity ?? {};
  const wrongAddress = ip === '' ? undefined : addressProblem(context, ip);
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
  allow: onCluster('alter-configs'),
  async handle(
    context: NodeContext,
    request: AlterClientQuotasRequestOutput,
    call: Call,
  ): Promise<AlterClientQuotasResponse> {
    const wanted = request.alterations.map((each) => alterationOf(context, each));
    const alterations = wanted.flatMap((each) => (isFailure(each) ? [] : [each]));
    const ips = alterations.map(({ ip = null }) => ip);
    const command = {
      type: 'alterClientQuotas',
      alterations,
      validateOnly: request.validateOnly,
      // Controllers of earlier versions reject this field.
      ...(ips.some((ip) => ip !== null) && { ips }),
    } as const;
    const response = await decided(context, call, command, 0);
    const results = inPlace(wanted, response);
    return {
      results: request.alterations.map(({ entity }, at) => {
        const result = results[at]!;
        return isFailure(result) ? { entity, error: failureDetail(result) } : { entity };
      }),
    };
  },
});
