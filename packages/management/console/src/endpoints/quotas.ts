// The quotas of users, client IDs and IP addresses.

import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { countLimitInput, rateLimitInput, sizeLimitInput } from '../limit-input.ts';
import { pageOf, pageOutput, pagingInput } from '../schemas.ts';

const name = z.string().max(32_767).optional().describe('Empty for the default quota.');
const target = z.object({ user: name, clientId: name, ip: name });

export const quotaEndpoints = {
  quotas: query({
    summary: 'Lists the quotas.',
    input: z.object(pagingInput),
    output: z.object(pageOutput(target.extend({ values: z.record(z.string(), z.number()) }))),
    handle: async (paging, { admin }) =>
      pageOf(await admin.security.describeQuotas(), paging, ({ user, clientId, ip }) =>
        [user, clientId, ip].join(' '),
      ),
  }),
  'quotas/change': action({
    summary: 'Sets or removes the given limits of a quota.',
    input: target.extend({
      values: z.strictObject({
        producer_byte_rate: sizeLimitInput,
        consumer_byte_rate: sizeLimitInput,
        request_percentage: rateLimitInput,
        controller_mutation_rate: rateLimitInput,
        connection_creation_rate: countLimitInput,
      }),
    }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ values, ...entity }, { admin }) {
      await admin.security.alterQuotas(
        entity,
        Object.fromEntries(Object.entries(values).map(([key, value]) => [key, value ?? undefined])),
      );
      return {};
    },
  }),
};
