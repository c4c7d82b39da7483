// The content of scheduled records counts against the same quotas as produced and fetched records.

import { TidemarkError } from '@tidemark/core';
import type { BrokerContext } from '../../node.ts';
import type { CallerQuotas } from '../../quotas/client-quotas.ts';
import type { Call } from '../../request.ts';

/** Waits until the quota allows the call. `heldBytes`: the content in the request. Throws THROTTLING_QUOTA_EXCEEDED if the call cannot wait. */
export async function readyQuota(
  { quotas }: BrokerContext,
  call: Call,
  name: 'producer_byte_rate' | 'consumer_byte_rate',
  heldBytes = 0,
): Promise<CallerQuotas> {
  const quota = quotas.of(call.caller);
  if (quota.waitMs(name) === 0) return quota;
  await quotas.readyHeld(quota, name, heldBytes, () => call.isOver);
  // A client must not get past its quota by cancelling its calls.
  if (call.isOver) throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', `the quota ${name} is exceeded`);
  return quota;
}
