// The recurring and delayed records of all topics.

import { useQuery, type Output } from '../../api.ts';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { Page, Tabs } from '../../components/layout.tsx';
import { MissingRows } from '../../components/missing-rows.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { Command, Time, TopicLink } from '../../components/values.tsx';
import { formatBytes, formatCount, UNKNOWN } from '../../format.ts';
import { DelayedActions, type Delayed } from './delayed-actions.tsx';
import { RecurringActions, recurringAddress, type Recurring } from './recurring-actions.tsx';

/** Allows for the time between refreshes, and for a browser whose clock is slightly wrong. */
const OVERDUE_MS = 60_000;

const When = ({ ms }: { ms: number }) => (
  <>
    <Time ms={ms} />
    <small>
      <Time ms={ms} isExact />
    </small>
  </>
);
const Due = ({ ms }: { ms: number }) => (
  <>
    {ms < Date.now() - OVERDUE_MS && <Badge tone="bad">overdue</Badge>} <When ms={ms} />
  </>
);

const topicColumn: Column<Recurring | Delayed> = {
  title: 'Topic',
  cell: ({ topic, partition }) => (
    <>
      <TopicLink name={topic} />
      <small>partition {partition}</small>
    </>
  ),
};
const ownerOf = ({ owner }: Recurring | Delayed): string => owner?.replace(/^User:/, '') ?? UNKNOWN;

const recurringColumns: readonly Column<Recurring>[] = [
  {
    title: 'Name',
    cell: (record) => (
      <>
        <strong>{record.name}</strong>
        {record.owner && record.owner !== 'User:ANONYMOUS' && <small>by {ownerOf(record)}</small>}
      </>
    ),
  },
  topicColumn,
  {
    title: 'Repeats',
    cell: ({ cron, timeZone }) => (
      <>
        <code class="time">{cron}</code>
        <small>{timeZone}</small>
      </>
    ),
  },
  {
    title: 'Last run',
    cell: ({ lastAtMs }) =>
      lastAtMs === undefined ? <span class="muted time">None recorded</span> : <When ms={lastAtMs} />,
  },
  {
    title: 'Next run',
    cell: ({ nextAtMs, pauseReason }) =>
      pauseReason === undefined ? (
        <Due ms={nextAtMs} />
      ) : (
        <>
          <Badge tone="warning">paused</Badge>
          <small class="pause-reason">{pauseReason.replace(/^\w+: /, '')}</small>
        </>
      ),
  },
  { title: 'Actions', kind: 'actions', cell: (record) => <RecurringActions record={record} /> },
];

const delayedColumns: readonly Column<Delayed>[] = [
  { title: 'Due', cell: ({ deliverAtMs }) => <Due ms={deliverAtMs} /> },
  topicColumn,
  { title: 'Owner', cell: ownerOf },
  { title: 'Offset', kind: 'number', cell: ({ offset }) => offset },
  { title: 'Size', kind: 'number', cell: ({ sizeBytes }) => formatBytes(sizeBytes) },
  { title: 'Actions', kind: 'actions', cell: (record) => <DelayedActions record={record} /> },
];

export const SchedulesPage = () => (
  <Page
    title="Schedules"
    description="Records and jobs that are delivered later. Times are in your time zone."
    actions={<ListFilter label="Filter by topic or name" />}
  >
    <Tabs
      tabs={[
        { id: 'recurring', title: 'Recurring', content: <RecurringList /> },
        { id: 'delayed', title: 'Delayed', content: <DelayedList /> },
      ]}
    />
  </Page>
);

const Gaps = ({ incomplete, omitted, total }: Omit<Output<'schedules/delayed'>, 'rows'>) => (
  <>
    <MissingRows what="schedules" brokers={incomplete} />
    {omitted > 0 && (
      <p class="muted">
        These are the first {formatCount(total)} of {formatCount(total + omitted)} records. Use the filter to
        narrow the list.
      </p>
    )}
  </>
);

const RecurringList = () => (
  <Loaded query={useQuery('schedules/recurring', paging())}>
    {(data) => (
      <>
        <Gaps {...data} />
        <PagedTable
          label="Recurring records"
          data={data}
          columns={recurringColumns}
          rowKey={recurringAddress}
          empty={
            data.incomplete.length === 0 && (
              <Empty title="No recurring records in the topics that you may read">
                <p>
                  Declare one with <code>queue.cron()</code>, or with this command.
                </p>
                <Command
                  args={['schedule', 'repeat', 'TOPIC:0:NAME', '--cron', '@daily', '--value', 'VALUE']}
                />
              </Empty>
            )
          }
        />
      </>
    )}
  </Loaded>
);

const DelayedList = () => (
  <Loaded query={useQuery('schedules/delayed', paging())}>
    {(data) => (
      <>
        <Gaps {...data} />
        <PagedTable
          label="Delayed records"
          data={data}
          columns={delayedColumns}
          rowKey={({ topicId, partition, offset }) => `${topicId}:${partition}:${offset}`}
          empty={
            data.incomplete.length === 0 && (
              <Empty title="No delayed records in the topics that you may read">
                <p>A record that is sent with a delay appears here until it is due.</p>
                <Command args={['produce', 'TOPIC', '--delay', '2h']} stdin="VALUE" />
              </Empty>
            )
          }
        />
      </>
    )}
  </Loaded>
);
