// Makes calls wait for their quotas. Every authorized request is subject to request_percentage and
// controller_mutation_rate, and its handler applies the byte rates. Streams measure each message themselves.

import type { QuotaName } from '@tidemark/controller';
import { deadlineRefusal, outlastsDeadline, TidemarkError } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import { topicNameResolver } from '../access/topic-permission.ts';
import { resultsResponse } from '../message-fields.ts';
import type { NodeContext } from '../node-context.ts';
import type { ApiCall, RequestDefinition } from '../request.ts';
import type { CallerQuotas } from './client-quotas.ts';

/**
 * Processing time that is not charged for a keep-alive request that runs despite an exhausted
 * `request_percentage`. Under a small quota, lock renewals alone would otherwise keep the client throttled,
 * so it could never report the results of the locked jobs.
 */
export const FREE_KEEP_ALIVE_MS = 1;

/**
 * Waits until the client may run the request. Returns the response if the request is rejected instead. Throws
 * like `waitForQuota`.
 */
export async function throttleRequest<Context extends NodeContext, Request, Response>(
  context: Context,
  { allow, mutations }: RequestDefinition<Context, Request, Response>,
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
    // The mutations of a call that is about to be refused are not charged.
    if (!missesDeadline(context, quota.waitMs('request_percentage'), call.deadlineMs))
      quota.use('controller_mutation_rate', mutations(request, context));
  }
  if (quota.waitMs('request_percentage') > 0) await waitForQuota(context, 'request_percentage', call);
  return undefined;
}

type WaitingCall = Pick<ApiCall, 'caller' | 'deadlineMs' | 'isClosed'>;

const missesDeadline = (
  { clock }: Pick<NodeContext, 'clock'>,
  waitMs: number,
  deadlineMs: number | undefined,
): boolean => waitMs > 0 && outlastsDeadline(clock.monotonicMs() + waitMs, deadlineMs);

/**
 * Waits until the quota allows the call. Throws THROTTLING_QUOTA_EXCEEDED if the call ends first, or as soon
 * as the wait would outlast `deadlineMs`. That error invites a retry, so the call must have had no effect
 * yet.
 */
export async function waitForQuota(
  context: Pick<NodeContext, 'clock' | 'quotas'>,
  name: QuotaName,
  call: WaitingCall,
  deadlineMs = call.deadlineMs,
): Promise<CallerQuotas> {
  const quota = context.quotas.of(call.caller);
  if (quota.waitMs(name) === 0) return quota;
  // Other calls of the client can prolong the wait, so the deadline is checked repeatedly.
  const isTooLate = (): boolean => missesDeadline(context, quota.waitMs(name), deadlineMs);
  await quota.ready(name, () => call.isClosed || isTooLate());
  // A client must not get past its quota by cancelling its calls.
  if (call.isClosed) throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', `the quota ${name} is exceeded`);
  if (isTooLate()) throw deadlineRefusal(`the quota ${name}`, quota.waitMs(name));
  return quota;
}

const busy = errorDetail(
  'THROTTLING_QUOTA_EXCEEDED',
  'the quota controller_mutation_rate is exceeded; try again later',
);
