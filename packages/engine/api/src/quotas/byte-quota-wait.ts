// Applies the byte-rate quotas to requests other than Produce and Fetch, such as requests that schedule or
// redeliver records.

import type { BrokerContext } from '../node-context.ts';
import type { CallerQuotas } from './client-quotas.ts';
import { waitForQuota, type WaitingCall } from './throttle.ts';

/** Waits until the quota allows the call. Throws like `waitForQuota`. */
export async function waitForByteQuota(
  context: BrokerContext,
  call: WaitingCall,
  name: 'producer_byte_rate' | 'consumer_byte_rate',
  deadlineMs = call.deadlineMs,
): Promise<CallerQuotas> {
  const quota = context.quotas.of(call.caller);
  if (quota.waitMs(name) > 0) await waitForQuota(context, name, call, deadlineMs);
  return quota;
}
