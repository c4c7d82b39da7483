// Applies the byte-rate quotas to requests other than Produce and Fetch, such as requests that schedule or
// redeliver records.

import type { BrokerContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import type { CallerQuotas } from './client-quotas.ts';

/**
 * Waits until the quota allows the call. `heldBytes` is the size of the request's content, which stays in
 * memory meanwhile. Throws THROTTLING_QUOTA_EXCEEDED if too many calls are already waiting or the call is
 * cancelled.
 */
export async function waitForByteQuota(
  { quotas }: BrokerContext,
  call: ApiCall,
  name: 'producer_byte_rate' | 'consumer_byte_rate',
  heldBytes = 0,
): Promise<CallerQuotas> {
  const quota = quotas.of(call.caller);
  if (quota.waitMs(name) > 0) await quotas.readyHeld(quota, name, heldBytes, () => call.isClosed);
  return quota;
}
