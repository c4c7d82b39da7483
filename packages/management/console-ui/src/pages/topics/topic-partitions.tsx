// The partitions of a topic, and the dialog that adds more.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Badge, Loaded, Notice } from '../../components/feedback.tsx';
import { TextField } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { PagedTable, paging, type Column } from '../../components/table.tsx';
import { GroupLink, QueueLink } from '../../components/values.tsx';
import { counted, formatBytes, formatDuration, UNKNOWN } from '../../format.ts';
import type { Topic } from './topic-figures.tsx';

type Partition = Output<'topic/partitions'>['rows'][number];

const known = (offset: string): string => (offset === '-1' ? UNKNOWN : offset);

const columns: readonly Column<Partition>[] = [
  { title: 'Partition', cell: ({ partition }) => partition },
  {
    title: 'Leader',
    cell: ({ leaderId }) => (leaderId < 0 ? <Badge tone="bad">none</Badge> : `Broker ${leaderId}`),
  },
  { title: 'Replicas', cell: ({ replicas }) => replicas.join(', ') },
  { title: 'In-sync replicas', cell: (partition) => <InSyncReplicas {...partition} /> },
  { title: 'Start offset', kind: 'number', cell: ({ logStartOffset }) => known(logStartOffset) },
  { title: 'High watermark', kind: 'number', cell: ({ highWatermark }) => known(highWatermark) },
  {
    title: 'Size on leader',
    kind: 'number',
    cell: ({ sizeBytes, hold }) => (
      <>
        {formatBytes(sizeBytes)}
        {hold && (
          <small>
            {formatBytes(hold.heldBytes)} kept for <GroupLink name={hold.groupId} />
          </small>
        )}
      </>
    ),
  },
];

const tieredColumns: readonly Column<Partition>[] = [
  ...columns,
  { title: 'Local start', kind: 'number', cell: ({ tiers }) => tiers?.localStartOffset ?? UNKNOWN },
  {
    title: 'Remote end',
    kind: 'number',
    cell: ({ tiers }) => (
      <>
        {tiers?.remoteEndOffset ?? UNKNOWN}
        {tiers && <small>{formatBytes(tiers.remoteBytes)}</small>}
      </>
    ),
  },
  {
    title: 'Upload lag',
    kind: 'number',
    cell: ({ tiers }) => (
      <>
        {tiers?.uploadOverdue && <Badge tone="warning">overdue</Badge>} {formatBytes(tiers?.uploadLagBytes)}
        {tiers && tiers.uploadLagMs > 0 && <small>for {formatDuration(tiers.uploadLagMs)}</small>}
      </>
    ),
  },
];

const InSyncReplicas = ({ replicas, inSyncReplicas, offlineReplicas }: Partition) => (
  <div class="row">
    {replicas.filter((id) => inSyncReplicas.includes(id)).join(', ')}
    {replicas
      .filter((id) => !inSyncReplicas.includes(id))
      .map((id) => (
        <Badge key={id} tone="warning">
          broker {id} is {offlineReplicas.includes(id) ? 'offline' : 'behind'}
        </Badge>
      ))}
  </div>
);

export function TopicPartitions({ topic }: { topic: Topic }) {
  const partitions = useQuery('topic/partitions', { name: topic.name, ...paging() });
  return (
    <>
      <div class="heading">
        <p class="muted">
          Consumers can read up to the high watermark. All in-sync replicas have the records before it.
        </p>
        {!topic.internal && (
          <Action label="Add partitions">
            <AddPartitionsForm topic={topic} />
          </Action>
        )}
      </div>
      <Loaded query={partitions}>
        {(data) => (
          <PagedTable
            label="Partitions"
            data={data}
            columns={data.rows.some(({ tiers }) => tiers) ? tieredColumns : columns}
            rowKey={({ partition }) => partition}
            empty={null}
          />
        )}
      </Loaded>
    </>
  );
}

function AddPartitionsForm({ topic }: { topic: Topic }) {
  // The total stays fixed, so that a second attempt after a timeout does not add the partitions twice.
  const [{ name, partitionCount }] = useState(topic);
  const [added, setAdded] = useState('1');
  const totalCount = partitionCount + Number(added);
  const total = counted(totalCount, 'partition');
  return (
    <ActionForm
      submit="Add partitions"
      isReady={totalCount > partitionCount}
      command={['topic', 'add-partitions', name, '--num', added]}
      run={() => post('topic/add-partitions', { name, totalCount }).then(() => `${name} has ${total}.`)}
    >
      {topic.queue === name && (
        <p>
          This topic stores the jobs of the queue <QueueLink name={name} />. More partitions would break the
          order of jobs with the same key, so they are refused unless the queue has{' '}
          <code>share.order=none</code>.
        </p>
      )}
      <TextField label="Partitions to add" type="number" value={added} onChange={setAdded} required />
      <Facts items={{ Now: counted(partitionCount, 'partition'), Afterwards: total }} />
      <Notice tone="warning" title="Partitions cannot be removed">
        <p>
          New records of a key may go to another partition, so consumers can get them before its older
          records.
        </p>
      </Notice>
    </ActionForm>
  );
}
