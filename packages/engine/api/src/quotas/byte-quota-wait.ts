// Applies the byte-rate quotas to requests other than Produce and Fetch, such as requests that schedule or
// redeliver records.

import type { BrokerContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import type { CallerQuotas } from './client-quotas.ts';
import { waitForQuota } from './throttle.ts';

/** Waits until the quota allows the call. Throws THROTTLING_QUOTA_EXCEEDED if the call ends first. */
export async function waitForByteQuota(
  { quotas }: BrokerContext,
  call: ApiCall,
  name: 'producer_byte_rate' | 'consumer_byte_rate',
): Promise<CallerQuotas> {
  const quota = quotas.of(call.caller);
  if (quota.waitMs(name) > 0) await waitForQuota(quota, name, call);
  return quota;
}
