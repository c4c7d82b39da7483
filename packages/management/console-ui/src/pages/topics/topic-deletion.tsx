// The dialogs that empty and delete a topic. Each keeps the ID that the topic had when it opened, so it
// cannot affect a later topic with that name.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output, type Query } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { Facts } from '../../components/layout.tsx';
import { Table } from '../../components/table.tsx';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { MissingBrokers, type Topic } from './topic-figures.tsx';
import { groupColumns } from './topic-groups.tsx';

const SHOWN_GROUPS = 5;

export const EmptyTopic = ({ topic }: { topic: Topic }) => (
  <Action label="Empty" title={`Delete all records of ${topic.name}?`}>
    <EmptyForm topic={topic} />
  </Action>
);

export const DeleteTopic = ({ topic }: { topic: Topic }) => (
  <Action label="Delete" title={`Delete ${topic.name}?`}>
    <DeleteForm topic={topic} />
  </Action>
);

const useGroups = (name: string) => useQuery('topic/groups', { name, pageSize: SHOWN_GROUPS }, Infinity);

/** Offsets also count transaction markers and records that compaction has removed. */
const recordsText = (offsets: number): string =>
  offsets < 0 ? 'unknown' : offsets === 0 ? 'none' : `up to ${formatCount(offsets)}`;

function EmptyForm({ topic }: { topic: Topic }) {
  const [{ name, topicId }] = useState(topic);
  const groups = useGroups(name);
  const latest = useQuery('topic/empty/preview', { name }, Infinity);
  // A failed attempt repeats all queries. The next one must not include newer records.
  const [confirmed, setConfirmed] = useState<typeof latest>();
  const plan = confirmed ?? latest;
  const empty = async (): Promise<string> => {
    setConfirmed(plan);
    await post('topic/empty', { name, topicId, partitions: plan.data!.partitions });
    return `Deleted the records of ${name}.`;
  };
  return (
    <ActionForm
      submit="Delete records"
      confirmName={name}
      isReady={plan.data !== undefined && groups.data !== undefined}
      command={['topic', 'delete-records', name, '--before', 'end']}
      run={empty}
    >
      <p>
        This cannot be undone. The topic keeps its settings, and the records that arrive after this preview.
      </p>
      <Loaded query={plan}>
        {({ offsets, partitions }) => (
          <Facts items={{ Records: recordsText(offsets), Partitions: formatCount(partitions.length) }} />
        )}
      </Loaded>
      <AffectedGroups groups={groups} />
    </ActionForm>
  );
}

function DeleteForm({ topic }: { topic: Topic }) {
  const [{ name, topicId }] = useState(topic);
  const groups = useGroups(name);
  const remove = async (): Promise<string> => {
    await post('topic/delete', { name, topicId });
    location.assign(href('topics'));
    return `Deleted ${name}.`;
  };
  return (
    <ActionForm
      submit="Delete topic"
      confirmName={name}
      isReady={groups.data !== undefined}
      command={['topic', 'delete', name]}
      run={remove}
    >
      <p>
        This deletes the topic with its records, scheduled records, settings, bindings and committed offsets.
        It cannot be undone.
      </p>
      <Facts
        items={{
          Records: recordsText(topic.offsets),
          Partitions: formatCount(topic.partitionCount),
          Size: formatBytes(topic.sizeBytes),
          ...(topic.remoteBytes > 0 && { 'In the object store': formatBytes(topic.remoteBytes) }),
        }}
      />
      <AffectedGroups groups={groups} />
    </ActionForm>
  );
}

const AffectedGroups = ({ groups }: { groups: Query<Output<'topic/groups'>> }) => (
  <Loaded query={groups}>
    {({ rows, total, unreachable }) => (
      <>
        <MissingBrokers unreachable={unreachable} />
        {total > 0 && <h3>These groups lose their backlog</h3>}
        <Table
          label="Affected groups"
          rows={rows}
          columns={groupColumns}
          rowKey={({ groupId }) => groupId}
          empty={null}
        />
        {total > rows.length && <p class="muted">And {counted(total - rows.length, 'more group')}.</p>}
      </>
    )}
  </Loaded>
);
