// A producer that the partition does not know must start with its first batch.

import type { FirstSequenceValidator } from '../first-sequence-validator.ts';
import type { AppendCheck } from '../pending-append.ts';

export function firstSequenceCheck({
  firstSequences,
}: {
  readonly firstSequences: FirstSequenceValidator;
}): AppendCheck {
  return ({ entry, partition, sent }) => firstSequences.check(entry.address, partition, sent.batches);
}
