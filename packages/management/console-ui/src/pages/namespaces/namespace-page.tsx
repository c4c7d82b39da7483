// One namespace. Its own users can see it, but not change it.

import { post, useQuery } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Facts, Page, Section, Stats } from '../../components/layout.tsx';
import { PagedTable, paging } from '../../components/table.tsx';
import { formatBytes, formatCount } from '../../format.ts';
import { href, parameter } from '../../router.ts';
import { useUser } from '../../session.ts';
import { UserImpact } from '../access/user-actions.tsx';
import { ContentList, DeleteForm } from './namespace-contents.tsx';
import { AddUsersForm, ChangeForm, defaultsText, type Namespace } from './namespace-forms.tsx';
import { useNewPasswords } from './new-passwords.tsx';
import { isFull, PartitionUsage, StorageUsage, Usage } from './usage.tsx';

/** Finding the contents reads the lists of all topics and groups. */
const CONTENTS_REFRESH_MS = 30_000;

export function NamespacePage() {
  const name = parameter('name') ?? '';
  const query = useQuery('namespaces/describe', { name, ...paging() });
  const contents = useQuery('namespaces/contents', { name }, CONTENTS_REFRESH_MS);
  const { notice, onGenerated } = useNewPasswords();
  const mayChange = useUser().namespace === undefined;
  return (
    <Page
      title={name}
      parent={{ title: 'Namespaces', href: href('namespaces') }}
      actions={
        mayChange &&
        query.data && (
          <>
            <Action label="Change" title={`Change the limits and defaults of ${name}`}>
              <ChangeForm namespace={query.data} />
            </Action>
            <Action label="Delete" title={`Delete ${name} with everything in it?`}>
              <DeleteForm {...query.data} />
            </Action>
          </>
        )
      }
    >
      {notice}
      <Loaded query={query}>
        {(namespace) => (
          <>
            <Problems {...namespace} />
            <Stats
              items={[
                { label: 'Partitions', value: <PartitionUsage {...namespace} /> },
                { label: 'Storage', value: <StorageUsage {...namespace} /> },
                {
                  label: 'Groups and queues',
                  value: <Usage used={contents.data?.groups.count} limit={namespace.limits['maxGroups']} />,
                },
                {
                  label: 'Transactional IDs',
                  value: (
                    <Usage
                      used={contents.data?.transactionalIds.count}
                      limit={namespace.limits['maxTransactionalIds']}
                    />
                  ),
                },
              ]}
            />
            <div class="columns">
              <Section title="Contents">
                <div class="card stack">
                  <ContentList namespace={name} query={contents} />
                </div>
              </Section>
              <Section title="Settings">
                <div class="card">
                  <SettingFacts {...namespace} />
                </div>
              </Section>
            </div>
            <Section
              title="Users"
              actions={
                mayChange && (
                  <Action label="Add users" title={`Add users to ${name}`}>
                    <AddUsersForm name={name} onGenerated={onGenerated} />
                  </Action>
                )
              }
            >
              <PagedTable
                label="Members"
                data={namespace.users}
                rowKey={String}
                columns={[
                  {
                    title: 'User',
                    cell: (user) =>
                      mayChange ? <a href={href('access', { filter: user })}>{user}</a> : user,
                  },
                  {
                    title: 'Actions',
                    kind: 'actions',
                    cell: (user) => mayChange && <RemoveUser name={name} user={user} />,
                  },
                ]}
                empty={
                  <Empty title="No users">
                    <p>Add one for each application of this namespace.</p>
                  </Empty>
                }
              />
            </Section>
          </>
        )}
      </Loaded>
    </Page>
  );
}

const Problems = (namespace: Namespace) => (
  <>
    {namespace.deleting && (
      <Notice tone="bad" title="Its deletion is not complete">
        <p>Delete it again to remove the rest.</p>
      </Notice>
    )}
    {isFull(namespace) && (
      <Notice tone="bad" title="Its storage is full">
        <p>Writes fail until records are deleted or the limit is raised.</p>
      </Notice>
    )}
    {namespace.anonymousListeners.length > 0 && (
      <Notice tone="warning" title="This namespace is not isolated">
        <p>
          Clients have access without a login on {namespace.anonymousListeners.join(', ')}. Require
          authentication there.
        </p>
      </Notice>
    )}
  </>
);

function SettingFacts({ limits, topicDefaults, groupDefaults }: Namespace) {
  const rate = (bytes: number): string => `${formatBytes(bytes)}/s`;
  const perBroker = (limit: number | undefined, format: typeof rate): string =>
    limit === undefined ? 'No limit' : `${format(limit)} per broker`;
  const settings = (text: string) => (text === '' ? 'None' : <pre>{text}</pre>);
  return (
    <Facts
      items={{
        Writes: perBroker(limits['producerByteRate'], rate),
        Reads: perBroker(limits['consumerByteRate'], rate),
        Connections: perBroker(limits['maxConnections'], formatCount),
        'Topic defaults': settings(defaultsText(topicDefaults)),
        'Group defaults': settings(defaultsText(groupDefaults)),
      }}
    />
  );
}

const RemoveUser = ({ name, user }: { name: string; user: string }) => (
  <Action label="Remove" title={`Remove ${user} from ${name}?`} variant="small">
    <ActionForm
      submit="Remove user"
      isDestructive
      command={['namespace', 'alter', name, '--remove-user', user]}
      run={() =>
        post('namespaces/change', { name, removeUsers: [user] }).then(() => `Removed and locked ${user}.`)
      }
    >
      <UserImpact user={user} />
      <p>Its password is deleted. It may do nothing until it is added to a namespace or unlocked.</p>
    </ActionForm>
  </Action>
);
