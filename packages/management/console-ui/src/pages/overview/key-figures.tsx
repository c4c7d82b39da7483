// The size of the cluster, and its latest throughput and backlog.

import type { Output } from '../../api.ts';
import { Stats } from '../../components/layout.tsx';
import { formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { formatAmount } from './plot.ts';

type Cluster = Output<'cluster'>;
type Activity = Output<'cluster/activity'>;

export function KeyFigures({ cluster, activity }: { cluster: Cluster; activity: Activity | undefined }) {
  const { brokerCount, fencedBrokerCount: fenced, partitionCount } = cluster;
  const latest = (name: keyof Activity['series']): string =>
    formatAmount(activity?.series[name].at(-1) ?? undefined);
  return (
    <Stats
      items={[
        {
          label: 'Brokers',
          value: `${brokerCount - fenced} of ${brokerCount}`,
          ...(fenced > 0 ? { note: `${fenced} fenced`, tone: 'bad' as const } : { note: 'running' }),
        },
        { label: 'Partitions', value: formatCount(partitionCount), ...partitionState(cluster) },
        { label: 'Produced', value: latest('recordsInPerSecond'), note: 'records per second' },
        { label: 'Consumed', value: latest('recordsOutPerSecond'), note: 'records per second' },
        {
          label: 'Consumer lag',
          value: latest('consumerLag'),
          note: (
            <>
              sampled in all <a href={href('groups')}>groups</a>
            </>
          ),
        },
        {
          label: 'Waiting jobs',
          value: latest('waitingJobs'),
          note: (
            <>
              sampled in all <a href={href('queues')}>queues</a>
            </>
          ),
        },
      ]}
    />
  );
}

function partitionState({
  offlinePartitionCount: offline,
  underReplicatedPartitionCount: underReplicated,
}: Cluster) {
  if (offline > 0) return { note: `${formatCount(offline)} without a leader`, tone: 'bad' } as const;
  if (underReplicated > 0)
    return { note: `${formatCount(underReplicated)} under-replicated`, tone: 'warning' } as const;
  return { note: 'all in sync' };
}
