// Moves a group. It sends the offsets of the preview, so records that arrive meanwhile are not skipped.

import { useState } from 'preact/hooks';
import { post, useQuery, type Input, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Badge, Loaded } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { counted, formatCount, formatTime, UNKNOWN } from '../../format.ts';
import type { Group } from './backlog.tsx';

type Target = Input<'group/seek-plan'>;
type Plan = Output<'group/seek-plan'>;
type Row = Plan['rows'][number];

const HOUR_MS = 3_600_000;
const POSITIONS = [
  ['timestamp', 'A time'],
  ['start', 'The start'],
  ['end', 'The end'],
  ['offset', 'An offset'],
] as const;

const partitionOf = ({ topic, partition }: Row): string => `${topic}:${partition}`;

function changeOf({ fromOffset, change }: Row) {
  if (fromOffset === '-1' || change === 0) return UNKNOWN;
  return change > 0 ? (
    <Badge tone="warning">skips {formatCount(change)}</Badge>
  ) : (
    <Badge tone="info">repeats {formatCount(-change)}</Badge>
  );
}

const columns: readonly Column<Row>[] = [
  { title: 'Partition', cell: partitionOf },
  { title: 'From', kind: 'number', cell: ({ fromOffset }) => (fromOffset === '-1' ? UNKNOWN : fromOffset) },
  { title: 'To', kind: 'number', cell: ({ toOffset }) => toOffset },
  { title: 'Change in offsets', kind: 'number', cell: changeOf },
];

function commandOf({ name, to, value, topic, partition }: Target) {
  const position = {
    start: to,
    end: to,
    offset: value ?? 'OFFSET',
    timestamp: `@${to === 'timestamp' && value ? new Date(Number(value)).toISOString().replace('.000', '') : 'TIME'}`,
  }[to];
  const selector =
    topic === undefined ? [] : ['--topic', partition === undefined ? topic : `${topic}:${partition}`];
  return ['group', 'seek', name, ...selector, '--to', position, '--execute'];
}

async function apply(name: string, { rows, forwardOnly }: Plan): Promise<string> {
  const offsets = rows.map(({ topic, partition, toOffset: offset }) => ({ topic, partition, offset }));
  await post('group/seek', { name, forwardOnly, offsets });
  return `${name} was moved in ${counted(rows.length, 'partition')}.`;
}

export const Seek = ({ group }: { group: Group }) => (
  <Action label="Seek" title="Rewind or skip ahead">
    <SeekForm group={group} />
  </Action>
);

function SeekForm({ group: { groupId: name, topics, memberCount, jobs } }: { group: Group }) {
  const [to, setTo] = useState<Target['to']>('timestamp');
  const [time, setTime] = useState(() =>
    formatTime(Date.now() - HOUR_MS)
      .replace(' ', 'T')
      .slice(0, -3),
  );
  const [offset, setOffset] = useState('');
  const [topic, setTopic] = useState('');
  const [partition, setPartition] = useState('');
  const value = /^\d+$/.exec(to === 'offset' ? offset.trim() : String(Date.parse(time)))?.[0];
  const target = {
    name,
    to,
    value,
    topic: topic || undefined,
    partition: topic && partition ? Number(partition) : undefined,
  };
  const isComplete = to === 'start' || to === 'end' || value !== undefined;
  const plan = useQuery('group/seek-plan', isComplete ? target : undefined, Infinity);
  return (
    <ActionForm
      submit="Apply these offsets"
      isDestructive
      isReady={plan.data !== undefined}
      command={commandOf(target)}
      run={() => apply(name, plan.data!)}
    >
      <div class="field-pairs">
        <SelectField
          label="Topic"
          value={topic}
          onChange={setTopic}
          options={['', ...topics].map((each) => [each, each || 'All topics'])}
        />
        <TextField
          label="Partition"
          type="number"
          placeholder={topic ? 'All' : 'Select a topic first'}
          disabled={topic === ''}
          value={topic && partition}
          onChange={setPartition}
        />
        <SelectField label="Continue at" value={to} onChange={setTo} options={POSITIONS} />
        {to === 'timestamp' && (
          <TextField label="Local time" type="datetime-local" value={time} onChange={setTime} />
        )}
        {to === 'offset' && <TextField label="Offset" value={offset} onChange={setOffset} />}
      </div>
      {isComplete && (
        <Loaded query={plan}>
          {({ rows }) => (
            <Table label="Preview" rows={rows} columns={columns} rowKey={partitionOf} empty={null} />
          )}
        </Loaded>
      )}
      {jobs && (
        <p>
          Jobs from these offsets on run again, even if they have succeeded. Earlier jobs do not run any more.
        </p>
      )}
      {!jobs && memberCount > 0 && (
        <p>Affected members join again, and repeat uncommitted records of their other partitions.</p>
      )}
    </ActionForm>
  );
}
