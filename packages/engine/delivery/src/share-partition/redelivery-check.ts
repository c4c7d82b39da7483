// Checks that a share group would really get the records that an operator wants it to get again.

import { failure, type Failure } from '@tidemark/core';
import { type Partition, deliverableBatches } from '@tidemark/replica';
import type { ShareRecordReader } from './share-record-reader.ts';

/** Small, because the records can be far apart. */
const READ_BYTES = 64 * 1024;

/** See `SharePartitionLeader.redeliver` for the errors. */
export async function checkRedeliverable(
  { log }: Partition,
  reader: ShareRecordReader,
  offsets: readonly number[],
): Promise<Failure | undefined> {
  const missing = offsets.find((offset) => offset >= log.logEndOffset);
  if (missing !== undefined) {
    const message = `record ${missing} does not exist: the next record of the partition will be ${log.logEndOffset}`;
    return failure('INVALID_REQUEST', message);
  }
  // The group has not reached the others yet.
  const left = offsets.filter((offset) => offset < reader.endOffset).sort((one, other) => one - other);
  while (left.length > 0) {
    const first = left[0]!;
    if (first < log.logStartOffset) {
      const message = `record ${first} was deleted from the topic, whose first record is ${log.logStartOffset}`;
      return failure('OFFSET_OUT_OF_RANGE', message);
    }
    const outcome = await reader.read(first, READ_BYTES);
    if (outcome.failure !== undefined) return outcome.failure;
    const count = left.findLastIndex((offset) => offset < outcome.nextOffset) + 1;
    const failed = await reader.check(deliverableBatches(outcome), left.splice(0, Math.max(1, count)));
    if (failed !== undefined) return failed;
  }
  return undefined;
}
