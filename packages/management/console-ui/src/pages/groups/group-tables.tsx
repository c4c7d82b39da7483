// The partitions, members and recent rebalances of a group.

import { Badge, Empty } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { PagedTable, Table, type Column } from '../../components/table.tsx';
import { recordHref, Time, TopicLink } from '../../components/values.tsx';
import { UNKNOWN } from '../../format.ts';
import { href } from '../../router.ts';
import { Lag, type Group } from './backlog.tsx';
import { DeleteOffsets, Skip } from './group-actions.tsx';

type Partition = Group['partitions']['rows'][number];

const partitionColumns: readonly Column<Partition>[] = [
  {
    title: 'Partition',
    cell: ({ topic, partition }) => (
      <>
        <TopicLink name={topic} />:{partition}
      </>
    ),
  },
  { title: 'Lag', kind: 'number', cell: (row) => <Lag count={row.lag} of={row} /> },
  {
    title: 'Oldest waiting',
    kind: 'number',
    cell: ({ oldestTimestampMs }) => <Time ms={oldestTimestampMs} />,
  },
  { title: 'End offset', kind: 'number', cell: ({ highWatermark }) => highWatermark },
];

const consumerColumns = (group: Group): readonly Column<Partition>[] => [
  ...partitionColumns,
  { title: 'Committed', kind: 'number', cell: ({ committedOffset }) => committedOffset ?? UNKNOWN },
  { title: 'Member', cell: ({ owner }) => owner ?? UNKNOWN },
  {
    title: 'Actions',
    kind: 'actions',
    cell: ({ topic, partition, nextOffset: offset }) =>
      offset && (
        <>
          <a class="button small" href={recordHref({ topic, partition, offset })}>
            Next record
          </a>
          <Skip group={group} record={{ topic, partition, offset }} isInRow />
        </>
      ),
  },
];

export const Partitions = ({ group }: { group: Group }) => (
  <>
    <PagedTable
      label="Partitions"
      data={group.partitions}
      columns={group.jobs ? partitionColumns : consumerColumns(group)}
      rowKey={({ topic, partition }) => `${topic}:${partition}`}
      errorOf={({ error }) => error}
      empty={
        <Empty title="No partitions yet">
          <p>They appear when a member subscribes to a topic.</p>
        </Empty>
      }
    />
    {group.kind !== 'queue' && group.topics[0] && (
      <div class="row end">
        <DeleteOffsets group={group} topic={group.topics[0]} />
      </div>
    )}
  </>
);

const memberColumns: readonly Column<Group['members']['rows'][number]>[] = [
  {
    title: 'Client',
    cell: ({ clientId, memberId, awaited }) => (
      <>
        {clientId ? <a href={href('clients', { filter: clientId })}>{clientId}</a> : UNKNOWN}{' '}
        {awaited && <Badge tone="warning">delays the rebalance</Badge>}
        <small>{memberId}</small>
      </>
    ),
  },
  { title: 'Host', cell: ({ clientHost }) => clientHost },
  { title: 'Partitions', cell: ({ assignment }) => assignment || UNKNOWN },
];

export const Members = ({ group: { members, rebalances }, label }: { group: Group; label: string }) => (
  <>
    <PagedTable
      label={label}
      data={members}
      columns={memberColumns}
      rowKey={({ memberId }) => memberId}
      empty={
        <Empty title={`No ${label.toLowerCase()}`}>
          <p>They appear here while they are connected.</p>
        </Empty>
      }
    />
    {rebalances.length > 0 && (
      <Section title="Recent rebalances">
        <Table
          label="Rebalances"
          rows={[...rebalances.entries()]}
          rowKey={([at]) => at}
          columns={[
            { title: 'Cause', cell: ([, { text }]) => text },
            { title: 'Time', kind: 'number', cell: ([, { timestampMs }]) => <Time ms={timestampMs} /> },
          ]}
          empty={null}
        />
      </Section>
    )}
  </>
);
