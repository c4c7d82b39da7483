// What a namespace holds, and the form that deletes all of it.

import { post, useQuery, type Output, type Query } from '../../api.ts';
import { ActionForm } from '../../components/action.tsx';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { Facts } from '../../components/layout.tsx';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import type { NamespaceRow } from './usage.tsx';

type Contents = Output<'namespaces/contents'>;

const Names = ({
  names: { count, first },
  hrefOf,
  listHref,
}: {
  names: Contents['topics'];
  hrefOf: (name: string) => string;
  listHref: string;
}) => (
  <div class="row">
    {count === 0 && 'None'}
    {first.map((name) => (
      <a key={name} href={hrefOf(name)}>
        {name}
      </a>
    ))}
    {count > first.length && <a href={listHref}>and {formatCount(count - first.length)} more</a>}
  </div>
);

export function ContentList({ namespace, query }: { namespace: string; query: Query<Contents> }) {
  const filter = `${namespace}.`;
  return (
    <Loaded query={query}>
      {({ topics, groups, transactionalIds, isComplete }) => (
        <>
          <Facts
            items={{
              Topics: (
                <Names
                  names={topics}
                  hrefOf={(name) => href('topic', { name })}
                  listHref={href('topics', { filter })}
                />
              ),
              'Groups and queues': (
                <Names
                  names={groups}
                  hrefOf={(name) => href('group', { name })}
                  listHref={href('groups', { filter })}
                />
              ),
              'Transactional IDs': (
                <Names
                  names={transactionalIds}
                  hrefOf={(id) => href('transactions', { filter: id })}
                  listHref={href('transactions', { filter })}
                />
              ),
            }}
          />
          {!isComplete && (
            <Notice
              tone="warning"
              title="A broker has not responded, so there may be more groups and transactional IDs"
            />
          )}
        </>
      )}
    </Loaded>
  );
}

export function DeleteForm({ name, storageBytes, topicCount, userCount }: NamespaceRow) {
  const contents = useQuery('namespaces/contents', { name }, Infinity);
  const run = async (): Promise<string> => {
    await post('namespaces/delete', { name });
    location.assign(href('namespaces'));
    return `Deleted ${name}.`;
  };
  return (
    <ActionForm
      submit="Delete namespace"
      confirmName={name}
      isReady={contents.data !== undefined}
      command={['namespace', 'delete', name]}
      run={run}
    >
      <Notice
        tone="bad"
        title={`This deletes ${counted(topicCount, 'topic')} with ${formatBytes(storageBytes)}, and locks ${counted(userCount, 'user')}`}
      >
        <p>
          Its groups, schedules, dead letters, ACLs and passwords are deleted, too. This cannot be undone.
        </p>
      </Notice>
      <ContentList namespace={name} query={contents} />
    </ActionForm>
  );
}
