// A resend counts against `producer_byte_rate` of its client, as if it had produced the records again.
// Otherwise a client that may only read could have brokers write the same dead letter any number of times.

import { isFailure } from '@tidemark/core';
import { sizeOfBatchesAt, type PartitionAddress } from '@tidemark/replica';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import type { ApiCall } from '../../request.ts';

/**
 * Waits until the quota allows it, and charges the batches that contain the records. Throws
 * THROTTLING_QUOTA_EXCEEDED if the call ends first.
 */
export async function chargeResendQuota(
  context: BrokerContext,
  call: ApiCall,
  records: readonly { readonly address: PartitionAddress; readonly offsets: readonly number[] }[],
): Promise<void> {
  if (context.quotas.isOff) return;
  // Other partitions may already have been resent, so the call can no longer be refused for its deadline.
  const wait = () => waitForQuota(context, 'producer_byte_rate', call, Infinity);
  await wait();
  let bytes = 0;
  for (const { address, offsets } of records) {
    const partition = context.replicas.findPartition(address);
    if (!isFailure(partition)) bytes += await sizeOfBatchesAt(partition, offsets);
  }
  // Other calls may have used up the quota in the meantime.
  const quota = await wait();
  quota.use('producer_byte_rate', bytes);
}
