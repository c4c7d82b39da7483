// Users, ACLs and quotas.

import { useQuery } from '../../api.ts';
import { Notice } from '../../components/feedback.tsx';
import { Page, Tabs } from '../../components/layout.tsx';
import { AccessCheck } from './access-check.tsx';
import { AclList } from './acl-list.tsx';
import { QuotaList } from './quota-list.tsx';
import { UserList } from './user-list.tsx';

export function AccessPage() {
  const { data } = useQuery('acls/enforcement', {}, Infinity);
  return (
    <Page title="Access" description="Users, their permissions and their quotas.">
      {data?.isEnforced === false && (
        <Notice tone="warning" title="ACLs are not enforced">
          <p>
            Every client outside of a namespace may do everything. To enforce ACLs, set{' '}
            <code>super.users</code> and <code>authorizer.class.name=StandardAuthorizer</code> on every node.
          </p>
        </Notice>
      )}
      <Tabs
        tabs={[
          { id: 'users', title: 'Users', content: <UserList /> },
          { id: 'acls', title: 'ACLs', content: <AclList /> },
          { id: 'quotas', title: 'Quotas', content: <QuotaList /> },
          { id: 'check', title: 'Check access', content: <AccessCheck /> },
        ]}
      />
    </Page>
  );
}
