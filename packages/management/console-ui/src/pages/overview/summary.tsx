// The running moves and the age of the backup, as at the top of `tidemark cluster health`.

import type { Output } from '../../api.ts';
import { Facts } from '../../components/layout.tsx';
import { counted, formatRelativeTime } from '../../format.ts';

type Figures = NonNullable<Output<'cluster/health'>['summary']>;

export const Summary = (figures: Figures) => (
  <Facts items={{ 'Running moves': movesText(figures), 'Latest backup': backupText(figures) }} />
);

function movesText({ movingPartitionCount, sourceBrokerIds, targetBrokerIds }: Figures): string {
  if (movingPartitionCount === 0) return 'none';
  const brokers = (direction: string, ids: readonly number[]): string =>
    ids.length === 0 ? '' : ` ${direction} ${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
  return (
    counted(movingPartitionCount, 'partition') +
    brokers('from', sourceBrokerIds) +
    brokers('to', targetBrokerIds)
  );
}

function backupText({ hasBucket, backupTimestampMs }: Figures): string {
  if (backupTimestampMs >= 0) return formatRelativeTime(Math.min(backupTimestampMs, Date.now()));
  return hasBucket ? 'none yet' : 'none, because the cluster has no bucket';
}
