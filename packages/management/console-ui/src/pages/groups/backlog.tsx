// The figures of a group or queue, and the tables that list them.

import type { ComponentChildren } from 'preact';
import { useQuery, type Output } from '../../api.ts';
import { Badge, ErrorNotice, Loaded, type Tone } from '../../components/feedback.tsx';
import { PagedTable, paging, type Column } from '../../components/table.tsx';
import { GroupLink, QueueLink } from '../../components/values.tsx';
import { counted, formatCount, formatDuration, UNKNOWN } from '../../format.ts';

export type Group = Output<'group'>;
export type Cause = Group['causes'][number];
export type Address = NonNullable<Cause['record']>;
export type BacklogRow = Output<'groups'>['rows'][number];
type Summary = NonNullable<BacklogRow['backlog']>;

/** A row costs a broker about 15 ms, which this keeps at 1 % of a core. */
const refreshMsOf = (list: Output<'groups'> | undefined): number =>
  Math.max(5_000, 1_500 * (list?.rows.length ?? 0));

export const KIND_NAMES = { consumer: 'Consumer group', share: 'Share group', queue: 'Queue' };

export const formatAddress = ({ topic, partition, offset }: Address): string =>
  `${topic}:${partition}:${offset}`;

/** With other causes, the group still moves, or was stopped on purpose. */
const FAULTS: readonly Cause['type'][] = [
  'no-leader',
  'no-members',
  'open-transaction',
  'paused-dead-letters',
  'blocked-results',
  'failing-key',
];
export const toneOf = ({ type }: Cause): Tone => (FAULTS.includes(type) ? 'bad' : 'warning');

export function Lag({
  count,
  of,
}: {
  count: number | undefined;
  of: { isUpperBound?: boolean | undefined; gap?: unknown };
}) {
  if (!count) return <>{of.gap ? UNKNOWN : formatCount(count)}</>;
  if (!of.isUpperBound) return <>{formatCount(count)}</>;
  return (
    <span title="An upper bound: it may include transaction markers, and aborted, compacted or filtered records.">
      ≤ {formatCount(count)}
    </span>
  );
}

function Status({ backlog: { causes, gap, lag, jobs, waitingChildren } }: { backlog: Summary }) {
  const dead = jobs?.dead ?? 0;
  return (
    <div class="row">
      {causes.map((cause) => (
        <span key={cause.type} class="row" title={cause.detail}>
          <Badge tone={toneOf(cause)}>{cause.title}</Badge>
        </span>
      ))}
      {gap && (
        <span class="row" title={gap.message}>
          <Badge tone="warning">Incomplete figures</Badge>
        </span>
      )}
      {dead > 0 && <Badge tone="warning">{counted(dead, 'dead job')}</Badge>}
      {waitingChildren > 0 && <Badge tone="info">{counted(waitingChildren, 'parent')} waiting</Badge>}
      {causes.length + dead + waitingChildren === 0 && !gap && (
        <Badge tone="good">{lag === 0 ? 'Up to date' : 'Running'}</Badge>
      )}
    </div>
  );
}

export const figureColumn = (
  title: string,
  cell: (backlog: Summary) => ComponentChildren,
): Column<BacklogRow> => ({ title, kind: 'number', cell: ({ backlog }) => cell(backlog!) });

export const leadingColumns: readonly Column<BacklogRow>[] = [
  {
    title: 'Name',
    cell: ({ name, backlog }) =>
      backlog?.kind === 'queue' ? <QueueLink name={name} /> : <GroupLink name={name} />,
  },
  { title: 'Status', cell: ({ backlog }) => <Status backlog={backlog!} /> },
];
export const oldestColumn = figureColumn('Oldest waiting', ({ oldestAgeMs }) => formatDuration(oldestAgeMs));
export const groupColumns: readonly Column<BacklogRow>[] = [
  ...leadingColumns,
  { title: 'Type', cell: ({ backlog }) => KIND_NAMES[backlog!.kind] },
  figureColumn('Members', ({ memberCount }) => formatCount(memberCount)),
  figureColumn('Lag', (backlog) => <Lag count={backlog.lag} of={backlog} />),
  oldestColumn,
];

export function BacklogList({
  path,
  label,
  columns,
  empty,
}: {
  path: 'groups' | 'queues';
  label: string;
  columns: readonly Column<BacklogRow>[];
  empty: ComponentChildren;
}) {
  const list = useQuery(path, paging(), refreshMsOf);
  return (
    <Loaded query={list}>
      {(data) => (
        <>
          {data.unreachable.map(({ brokerId, error }) => (
            <ErrorNotice
              key={brokerId}
              title={`The ${path} of broker ${brokerId} may be missing`}
              error={error}
            />
          ))}
          <PagedTable
            label={label}
            data={data}
            columns={columns}
            rowKey={({ name }) => name}
            errorOf={({ error }) => error}
            empty={data.unreachable.length === 0 && empty}
          />
        </>
      )}
    </Loaded>
  );
}
