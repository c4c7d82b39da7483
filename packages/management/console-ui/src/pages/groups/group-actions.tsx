// Skips a record, and deletes offsets or a whole group.

import { useState } from 'preact/hooks';
import { post, useQuery } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { Checkbox, SelectField } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import { Table } from '../../components/table.tsx';
import { counted, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { formatAddress, Lag, type Address, type Group } from './backlog.tsx';

export function Skip({
  group,
  record,
  isInRow = false,
}: {
  group: Group;
  record: Address;
  isInRow?: boolean;
}) {
  const noun = group.jobs ? 'job' : 'record';
  return (
    <Action
      label={isInRow ? 'Skip' : `Skip the ${noun}`}
      title={`Skip this ${noun}?`}
      {...(isInRow && { variant: 'small' })}
    >
      <SkipForm
        name={group.groupId}
        noun={noun}
        hasDeadLetters={group.controls?.deadLetterTopic !== undefined}
        initial={record}
      />
    </Action>
  );
}

function SkipForm({
  name,
  noun,
  hasDeadLetters,
  initial: { topic, partition, offset },
}: {
  name: string;
  noun: string;
  hasDeadLetters: boolean;
  initial: Address;
}) {
  // A refresh of the page must not replace the record that the user confirms.
  const [record] = useState({ topic, partition, offset });
  const [deadLetter, setDeadLetter] = useState(hasDeadLetters);
  const stored = useQuery('record', record, Infinity);
  return (
    <ActionForm
      submit={`Skip ${noun}`}
      isDestructive={!deadLetter}
      command={['group', 'skip', name, formatAddress(record), ...(deadLetter ? ['--dead-letter'] : [])]}
      run={() => post('group/skip', { name, record, deadLetter }).then(() => `The ${noun} was skipped.`)}
    >
      <Loaded query={stored}>
        {({ key, value }) => (
          <Facts
            items={{
              Record: formatAddress(record),
              Key: <PayloadLine payload={key} />,
              Value: <PayloadLine payload={value} />,
            }}
          />
        )}
      </Loaded>
      {hasDeadLetters && (
        <Checkbox label="Keep it as a dead job" value={deadLetter} onChange={setDeadLetter} />
      )}
      <p>
        {name} continues without this {noun}.{' '}
        {deadLetter
          ? 'It is listed under Dead until you resend or discard it.'
          : 'It then counts as done, and nothing reminds you of it. Other groups still get it.'}
      </p>
    </ActionForm>
  );
}

export const DeleteOffsets = (props: { group: Group; topic: string }) => (
  <Action label="Delete offsets" title="Delete the offsets of a topic?">
    <DeleteOffsetsForm {...props} />
  </Action>
);

function DeleteOffsetsForm({
  group: { groupId: name, topics, jobs },
  topic: initial,
}: {
  group: Group;
  topic: string;
}) {
  const [topic, setTopic] = useState(initial);
  const plan = useQuery('group/seek-plan', { name, topic, to: 'end' }, Infinity);
  return (
    <ActionForm
      submit="Delete offsets"
      isDestructive
      isReady={plan.data !== undefined}
      command={['group', 'delete-offsets', name, topic]}
      run={() =>
        post('group/delete-offsets', { name, topic }).then(() => `The offsets of ${topic} were deleted.`)
      }
    >
      <SelectField
        label="Topic"
        value={topic}
        onChange={setTopic}
        options={[...new Set([topic, ...topics])].sort().map((each) => [each, each])}
      />
      <Loaded query={plan}>
        {({ rows }) => (
          <Table
            label="Offsets to delete"
            rows={rows.filter(({ fromOffset }) => fromOffset !== '-1')}
            rowKey={({ partition }) => partition}
            columns={[
              { title: 'Partition', cell: ({ partition }) => partition },
              { title: 'Offset', kind: 'number', cell: ({ fromOffset }) => fromOffset },
              { title: 'End offset', kind: 'number', cell: ({ toOffset }) => toOffset },
            ]}
            empty={<p>The group has no offsets of this topic.</p>}
          />
        )}
      </Loaded>
      <p>
        If the group reads the topic again, it starts like a new group.{' '}
        {jobs ? 'All its workers must be stopped.' : 'No member may subscribe to the topic now.'}
      </p>
    </ActionForm>
  );
}

export function DeleteGroup({ group }: { group: Group }) {
  const { groupId: name, memberCount, topics, partitions, lag } = group;
  const run = async (): Promise<string> => {
    await post('group/delete', { name });
    location.assign(href('groups'));
    return `The group ${name} was deleted.`;
  };
  return (
    <Action label="Delete" title="Delete this group?">
      <ActionForm
        submit="Delete group"
        confirmName={name}
        isReady={memberCount === 0}
        command={['group', 'delete', name]}
        run={run}
      >
        {memberCount > 0 && (
          <Notice tone="warning" title={`Stop its ${counted(memberCount, 'member')} first`} />
        )}
        <Facts
          items={{
            Topics: topics.join(', ') || undefined,
            Partitions: formatCount(partitions.total),
            Lag: <Lag count={lag} of={group} />,
          }}
        />
        <p>The group loses all its offsets. The records stay in their topics.</p>
      </ActionForm>
    </Action>
  );
}
