// A resend counts against `producer_byte_rate` of its client, as if it had produced the records again.
// Otherwise a client that may only read could have brokers write the same dead letter any number of times.

import { isFailure, TidemarkError } from '@tidemark/core';
import { sizeOfBatchesAt, type PartitionAddress } from '@tidemark/replica';
import type { BrokerContext } from '../../node-context.ts';
import { waitForByteQuota } from '../../quotas/byte-quota-wait.ts';
import type { ApiCall } from '../../request.ts';

/**
 * Waits until the quota allows it, and charges the batches that contain the records. Throws
 * THROTTLING_QUOTA_EXCEEDED if too many calls wait.
 */
export async function chargeResendQuota(
  context: BrokerContext,
  call: ApiCall,
  records: readonly { readonly address: PartitionAddress; readonly offsets: readonly number[] }[],
): Promise<void> {
  if (context.quotas.isOff) return;
  // Other partitions may already have been resent, so the call can no longer be refused for its deadline.
  const wait = () => waitForByteQuota(context, call, 'producer_byte_rate', Infinity);
  await wait();
  let bytes = 0;
  for (const { address, offsets } of records) {
    const partition = context.replicas.findPartition(address);
    if (!isFailure(partition)) bytes += await sizeOfBatchesAt(partition, offsets);
  }
  // Other calls may have used up the quota in the meantime.
  const quota = await wait();
  if (call.isClosed)
    throw new TidemarkError(
      'THROTTLING_QUOTA_EXCEEDED',
      'producer_byte_rate is used up: no record was sent again',
    );
  quota.use('producer_byte_rate', bytes);
}
