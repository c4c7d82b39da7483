// The users that the cluster stores.

import { useQuery } from '../../api.ts';
import { Action } from '../../components/action.tsx';
import { Badge, Empty, ErrorNotice, Loaded } from '../../components/feedback.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { Time } from '../../components/values.tsx';
import { UNKNOWN } from '../../format.ts';
import { href } from '../../router.ts';
import { CreateUserForm, UserActions, type UserRow } from './user-actions.tsx';

const columns: readonly Column<UserRow>[] = [
  {
    title: 'User',
    cell: ({ user, isLocked }) => (
      <>
        <strong>{user}</strong> {isLocked && <Badge tone="warning">locked</Badge>}
      </>
    ),
  },
  {
    title: 'Password',
    cell: ({ mechanisms, previousExpiresAtMs }) => (
      <>
        {mechanisms.join(', ') || 'None'}
        {previousExpiresAtMs !== undefined && (
          <small>
            the old one expires <Time ms={previousExpiresAtMs} />
          </small>
        )}
      </>
    ),
  },
  {
    title: 'Namespace',
    cell: ({ namespace: name }) =>
      name === undefined ? UNKNOWN : <a href={href('namespace', { name })}>{name}</a>,
  },
  {
    title: 'See also',
    cell: ({ user }) => (
      <div class="row">
        <a href={href('access', { tab: 'acls', filter: `User:${user}` })}>ACLs</a>
        <a href={href('clients', { filter: `User:${user}` })}>Clients</a>
      </div>
    ),
  },
  { title: 'Actions', kind: 'actions', cell: (row) => <UserActions {...row} /> },
];

export const UserList = () => (
  <>
    <div class="heading">
      <ListFilter label="Filter by user or namespace" />
      <Action label="Create user" title="Create a user" variant="primary">
        <CreateUserForm />
      </Action>
    </div>
    <Loaded query={useQuery('users', paging())}>
      {(data) => (
        <>
          {data.namespaceError && (
            <ErrorNotice title="Namespaces and locks are missing" error={data.namespaceError} />
          )}
          <PagedTable
            label="Users"
            data={data}
            columns={columns}
            rowKey={({ user }) => user}
            empty={
              <Empty title="No users">
                <p>
                  Create one for each application that logs in with a password. Certificates and tokens need
                  no user here.
                </p>
              </Empty>
            }
          />
        </>
      )}
    </Loaded>
  </>
);
