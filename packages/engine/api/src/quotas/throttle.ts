// Applies the quotas request_percentage and controller_mutation_rate to an authorized request. Streams
// measure each message themselves.

import { errorDetail } from '@tidemark/messages';
import { topicNameResolver } from '../access/topic-permission.ts';
import { resultsResponse } from '../message-fields.ts';
import type { NodeContext } from '../node-context.ts';
import type { ApiCall, RequestDefinition } from '../request.ts';

/**
 * Processing time that is not charged for a keep-alive request that runs despite an exhausted
 * `request_percentage`. Under a small quota, lock renewals alone would otherwise keep the client throttled,
 * so it could never report the results of the locked jobs.
 */
export const FREE_KEEP_ALIVE_MS = 1;

/**
 * Waits until the client may run the request. Returns the response if the request is rejected instead. Throws
 * THROTTLING_QUOTA_EXCEEDED if too many throttled requests are already waiting.
 */
export async function throttleRequest<Context extends NodeContext, Request, Response>(
  context: Context,
  { allow, mutations, recordBytes }: RequestDefinition<Context, Request, Response>,
  request: Request,
  call: ApiCall,
): Promise<Response | undefined> {
  const { quotas, metadata, metrics } = context;
  const quota = quotas.of(call.caller);
  if (mutations !== undefined && allow.kind === 'items') {
    if (quota.waitMs('controller_mutation_rate') > 0) {
      metrics.security.throttled('controller_mutation_rate');
      const topicNames = topicNameResolver(() => metadata.image);
      const results = allow.items(request, topicNames).map(({ identity }) => ({ ...identity, error: busy }));
      return resultsResponse<Response>(allow.response, results);
    }
    quota.use('controller_mutation_rate', mutations(request, context));
  }
  if (quota.waitMs('request_percentage') > 0) {
    await quotas.readyHeld(quota, 'request_percentage', recordBytes?.(request) ?? 0, () => call.isClosed);
  }
  return undefined;
}

const busy = errorDetail(
  'THROTTLING_QUOTA_EXCEEDED',
  'the quota controller_mutation_rate is exceeded; try again later',
);
