// For requests other than Produce and Fetch that count against the byte rates, such as those for scheduled records and resends.

import type { BrokerContext } from '../node-context.ts';
import type { ApiCall } from '../request.ts';
import type { CallerQuotas } from './client-quotas.ts';

/** Waits until the quota allows the call. `heldBytes`: the content in the request. Throws THROTTLING_QUOTA_EXCEEDED if the call cannot wait. */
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
