// The namespaces, with their usage and limits.

import { useQuery } from '../../api.ts';
import { Action } from '../../components/action.tsx';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { Page } from '../../components/layout.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { useUser } from '../../session.ts';
import { CreateForm } from './namespace-forms.tsx';
import { useNewPasswords } from './new-passwords.tsx';
import { isFull, PartitionUsage, StorageUsage, type NamespaceRow } from './usage.tsx';

function stateOf(row: NamespaceRow) {
  if (row.deleting) return <Badge tone="bad">partly deleted</Badge>;
  if (isFull(row)) return <Badge tone="bad">full</Badge>;
  return row.anonymousListeners.length > 0 ? (
    <Badge tone="warning">not isolated</Badge>
  ) : (
    <Badge tone="good">active</Badge>
  );
}

const columns: readonly Column<NamespaceRow>[] = [
  { title: 'Namespace', cell: ({ name }) => <a href={href('namespace', { name })}>{name}</a> },
  { title: 'State', cell: stateOf },
  { title: 'Partitions', cell: (row) => <PartitionUsage {...row} /> },
  { title: 'Storage', cell: (row) => <StorageUsage {...row} /> },
  { title: 'Topics', kind: 'number', cell: ({ topicCount }) => formatCount(topicCount) },
  { title: 'Users', kind: 'number', cell: ({ userCount }) => formatCount(userCount) },
];

export function NamespacesPage() {
  const { notice, onGenerated } = useNewPasswords();
  const isConfined = useUser().namespace !== undefined;
  return (
    <Page
      title="Namespaces"
      description="Separate topics, users and limits for each team or application."
      actions={
        !isConfined && (
          <>
            <ListFilter label="Filter by name" />
            <Action label="Create namespace" title="Create a namespace" variant="primary">
              <CreateForm onGenerated={onGenerated} />
            </Action>
          </>
        )
      }
    >
      {notice}
      <Loaded query={useQuery('namespaces', paging())}>
        {(data) => (
          <PagedTable
            label="Namespaces"
            data={data}
            columns={columns}
            rowKey={({ name }) => name}
            empty={
              <Empty title="No namespaces">
                <p>Create one to give a team its own part of the cluster, without writing ACLs.</p>
              </Empty>
            }
          />
        )}
      </Loaded>
    </Page>
  );
}
