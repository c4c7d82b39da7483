// A resend counts against `producer_byte_rate` of its client, as if it had produced the records again. Otherwise a client that may only read
// could have brokers write the same dead letter any number of times.

import { isFailure, TidemarkError } from '@tidemark/core';
import { sizeOfBatchesAt, type PartitionAddress } from '@tidemark/runtime';
import type { BrokerContext } from '../../node.ts';
import type { Call } from '../../request.ts';

/** Waits until the quota allows it, and charges the batches that contain the records. Throws THROTTLING_QUOTA_EXCEEDED if too many calls wait. */
export async function chargeResend(
  { quotas, replicas }: BrokerContext,
  call: Call,
  records: readonly { readonly address: PartitionAddress; readonly offsets: readonly number[] }[],
): Promise<void> {
  if (quotas.isOff) return;
  const quota = quotas.of(call.caller);
  const ready = async (): Promise<void> => {
    if (quota.waitMs('producer_byte_rate') > 0)
      await quotas.readyHeld(quota, 'producer_byte_rate', 0, () => call.isOver);
  };
  await ready();
  let bytes = 0;
  for (const { address, offsets } of records) {
    const partition = replicas.findPartition(address);
    if (!isFailure(partition)) bytes += await sizeOfBatchesAt(partition, offsets);
  }
  // Other calls may have used up the quota in the meantime.
  await ready();
  if (call.isOver)
    throw new TidemarkError(
      'THROTTLING_QUOTA_EXCEEDED',
      'producer_byte_rate is used up: no record was sent again',
    );
  quota.use('producer_byte_rate', bytes);
}
