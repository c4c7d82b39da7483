// The bindings of the cluster, of one group or of one topic.

import { useQuery, type Output } from '../../api.ts';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { GroupLink, TopicLink } from '../../components/values.tsx';
import { AddBinding, KINDS, RemoveBinding, type BindingScope } from './binding-actions.tsx';

type Row = Output<'bindings'>['rows'][number];

const groupColumn: Column<Row> = {
  title: 'Group or queue',
  cell: ({ groupId }) => <GroupLink name={groupId} />,
};
const topicColumn: Column<Row> = { title: 'Topic', cell: ({ topic }) => <TopicLink name={topic} /> };
const ruleColumns: readonly Column<Row>[] = [
  {
    title: 'Type',
    cell: ({ kind }) => (kind === 'none' ? <Badge tone="warning">No binding left</Badge> : KINDS[kind].title),
  },
  {
    title: 'Matches',
    cell: ({ kind, expression }) =>
      kind === 'none' ? (
        'No new records'
      ) : kind === 'fanout' ? (
        'All records'
      ) : (
        <code>{expression || '""'}</code>
      ),
  },
  {
    title: 'Actions',
    kind: 'actions',
    cell: ({ kind, isLast, ...row }) =>
      kind !== 'none' && <RemoveBinding binding={{ ...row, kind }} isLast={isLast} />,
  },
];

export function BindingList({ groupId, topic }: BindingScope) {
  const bindings = useQuery('bindings', { groupId, topic, ...paging() });
  return (
    <>
      <div class="heading">
        <ListFilter label="Filter bindings" />
        <AddBinding groupId={groupId} topic={topic} />
      </div>
      <Loaded query={bindings}>
        {(data) => (
          <PagedTable
            label="Bindings"
            data={data}
            columns={[...(groupId ? [] : [groupColumn]), ...(topic ? [] : [topicColumn]), ...ruleColumns]}
            rowKey={(row) => JSON.stringify([row.groupId, row.topic, row.kind, row.expression])}
            empty={
              <Empty title="No bindings">
                <p>
                  A group without bindings gets all records of its topics. Add one to select records by
                  routing key or headers.
                </p>
              </Empty>
            }
          />
        )}
      </Loaded>
    </>
  );
}
