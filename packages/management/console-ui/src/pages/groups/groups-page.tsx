// All groups, with their lag and its causes.

import { Empty } from '../../components/feedback.tsx';
import { Page } from '../../components/layout.tsx';
import { ListFilter } from '../../components/table.tsx';
import { Command } from '../../components/values.tsx';
import { BacklogList, groupColumns } from './backlog.tsx';

export const GroupsPage = () => (
  <Page
    title="Groups"
    description="How far each group is behind, and why."
    actions={<ListFilter label="Filter groups" />}
  >
    <BacklogList
      path="groups"
      label="Groups"
      columns={groupColumns}
      empty={
        <Empty title="No groups yet">
          <p>A group appears when its first consumer joins.</p>
          <Command args={['consume', 'orders', '--group', 'billing']} />
        </Empty>
      }
    />
  </Page>
);
