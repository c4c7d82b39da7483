// The partitions of a transaction, and what it blocks in each.

import type { Output } from '../../api.ts';
import { TopicLink } from '../../components/values.tsx';
import { counted, formatCount, UNKNOWN } from '../../format.ts';

export type Transaction = NonNullable<Output<'transactions'>['rows'][number]['details']>;

export function TransactionPartitions({
  transaction: { partitions, partitionCount },
  max,
}: {
  transaction: Transaction;
  max?: number;
}) {
  const shown = partitions
    .toSorted((one, other) => (other.blockedOffsets ?? 0) - (one.blockedOffsets ?? 0))
    .slice(0, max);
  return (
    <>
      {partitionCount === 0 && UNKNOWN}
      {shown.map(({ topic, partition, blockedOffsets = 0 }) => (
        <div key={`${topic}:${partition}`}>
          <TopicLink name={topic} />:{partition}{' '}
          {blockedOffsets > 0 && <span class="muted">blocks up to {counted(blockedOffsets, 'record')}</span>}
        </div>
      ))}
      {partitionCount > shown.length && <small>and {formatCount(partitionCount - shown.length)} more</small>}
    </>
  );
}
