// The groups that read a topic, largest backlog first.

import { useQuery } from '../../api.ts';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { Command } from '../../components/values.tsx';
import { formatCount } from '../../format.ts';
import { formatBacklog, isUnattended, ReaderLink, type TopicGroup } from './topic-figures.tsx';

export const groupColumns: readonly Column<TopicGroup>[] = [
  { title: 'Group', cell: (group) => <ReaderLink group={group} /> },
  { title: 'Type', cell: ({ type }) => (type === 'share' ? 'Share group' : 'Consumer group') },
  {
    title: 'Consumers',
    kind: 'number',
    cell: (group) =>
      isUnattended(group) ? <Badge tone="warning">none</Badge> : formatCount(group.consumers),
  },
  { title: 'Backlog', kind: 'number', cell: formatBacklog },
];

export function TopicGroups({ name }: { name: string }) {
  const groups = useQuery('topic/groups', { name, ...paging() });
  return (
    <>
      <ListFilter label="Filter groups" />
      <Loaded query={groups}>
        {(data) => (
          <PagedTable
            label="Groups"
            data={data}
            columns={groupColumns}
            rowKey={({ groupId }) => groupId}
            empty={
              data.unreachable.length === 0 && (
                <Empty title="No groups">
                  <p>A group appears here when it reads this topic, if you may describe it.</p>
                  <Command args={['consume', name, '--group', `${name}-reader`]} />
                </Empty>
              )
            }
          />
        )}
      </Loaded>
    </>
  );
}
