// Turns the delivery IDs of a transaction into one range of records for each partition.

import { decodeDelivery, rangesOf, recordIn, type RecordDelivery } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';

export interface ConsumedRange {
  readonly first: RecordDelivery;
  readonly last: RecordDelivery;
}

const FIELD = 'consumed.delivery_ids';

/**
 * Returns one range per partition, sorted so that the result does not depend on the order of the IDs. Throws
 * INVALID_REQUEST if the list is empty, or if an ID is malformed, repeated or missing within a range.
 */
export function consumedRanges(deliveryIds: readonly Uint8Array[]): readonly ConsumedRange[] {
  if (deliveryIds.length === 0)
    throw invalid('is empty; use sequence for a transaction that consumes nothing');
  const ranges: { first: RecordDelivery; last: RecordDelivery }[] = [];
  const delivered = deliveryIds.flatMap((id) => rangesOf(decodeDelivery(FIELD, id)));
  for (const each of delivered.sort(compareDeliveries)) {
    const { topicId, partition, offset, fromOffset, count } = each;
    const last = recordIn(each, offset + count - 1);
    const range = ranges.at(-1);
    if (range?.last.topicId !== topicId || range.last.partition !== partition) {
      ranges.push({ first: recordIn(each, offset), last });
      continue;
    }
    if (offset <= range.last.offset) throw invalid(`names offset ${offset} of partition ${partition} twice`);
    if (fromOffset > range.last.offset + 1) {
      throw invalid(
        `omits a record between the offsets ${range.last.offset} and ${offset} of partition ${partition}; ` +
          'include the records that have no output, too',
      );
    }
    range.last = last;
  }
  return ranges;
}

function compareDeliveries(one: RecordDelivery, other: RecordDelivery): number {
  if (one.topicId !== other.topicId) return one.topicId < other.topicId ? -1 : 1;
  return one.partition - other.partition || one.offset - other.offset;
}

const invalid = (reason: string): TidemarkError => new TidemarkError('INVALID_REQUEST', `${FIELD} ${reason}`);
