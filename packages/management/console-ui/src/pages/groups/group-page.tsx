// One consumer group, share group or queue: first why it is behind, then its figures and details.

import { useQuery } from '../../api.ts';
import { Badge, Loaded } from '../../components/feedback.tsx';
import { Page, Stats, Tabs } from '../../components/layout.tsx';
import { Settings } from '../../components/settings.tsx';
import { paging } from '../../components/table.tsx';
import { formatCount, formatDuration, UNKNOWN } from '../../format.ts';
import { currentRoute, href, parameter } from '../../router.ts';
import { BindingList } from '../bindings/binding-list.tsx';
import { JobList } from '../queues/job-list.tsx';
import { DeleteQueue, Drain, PauseOrResume } from '../queues/queue-actions.tsx';
import { QueueChart } from '../queues/queue-chart.tsx';
import { QueueOptions } from '../queues/queue-options.tsx';
import { SendRecord } from '../records/send-record.tsx';
import { KIND_NAMES, Lag, type Group } from './backlog.tsx';
import { Causes } from './causes.tsx';
import { DeleteGroup } from './group-actions.tsx';
import { Members, Partitions } from './group-tables.tsx';
import { Seek } from './seek.tsx';

export function GroupPage() {
  const name = parameter('name') ?? '';
  // These tabs use the page number for their own lists.
  const hasOwnList = ['bindings', 'settings'].includes(parameter('tab') ?? '');
  const query = useQuery('group', { name, page: hasOwnList ? 1 : paging().page });
  const { data } = query;
  const parent =
    currentRoute().page === 'queue'
      ? { title: 'Queues', href: href('queues') }
      : { title: 'Groups', href: href('groups') };
  return (
    <Page
      title={name}
      parent={parent}
      badges={data && <Badge>{KIND_NAMES[data.kind]}</Badge>}
      actions={data && <Actions group={data} />}
    >
      <Loaded query={query}>{(group) => <Details key={name} group={group} />}</Loaded>
    </Page>
  );
}

function Actions({ group }: { group: Group }) {
  const [isQueue, exists] = [group.kind === 'queue', group.state !== undefined];
  return (
    <>
      {group.controls && <PauseOrResume group={group} />}
      {exists && <Seek group={group} />}
      {isQueue ? <Drain group={group} /> : exists && <DeleteGroup group={group} />}
      {isQueue && <DeleteQueue group={group} />}
      {isQueue && <SendRecord topic={group.groupId} label="Add a job" />}
    </>
  );
}

function Details({ group }: { group: Group }) {
  const { groupId, jobs } = group;
  const members = jobs ? 'Workers' : 'Members';
  return (
    <>
      <Causes group={group} />
      <Stats
        items={[
          {
            label: jobs ? 'Backlog' : 'Lag',
            value: <Lag count={group.lag} of={group} />,
            note: jobs ? 'waiting, active and retrying jobs' : 'records to process',
          },
          { label: 'Oldest waiting', value: formatDuration(group.oldestAgeMs) },
          { label: members, value: formatCount(group.memberCount) },
          jobs
            ? { label: 'Dead jobs', value: formatCount(jobs.dead), tone: jobs.dead ? 'warning' : undefined }
            : { label: 'State', value: group.state ?? UNKNOWN },
        ]}
      />
      {group.kind === 'queue' && <QueueChart queue={groupId} />}
      <Tabs
        tabs={[
          ...(jobs ? [{ id: 'jobs', title: 'Jobs', content: <JobList group={group} /> }] : []),
          { id: 'partitions', title: 'Partitions', content: <Partitions group={group} /> },
          { id: 'members', title: members, content: <Members group={group} label={members} /> },
          { id: 'bindings', title: 'Bindings', content: <BindingList groupId={groupId} /> },
          group.kind === 'queue'
            ? { id: 'settings', title: 'Options', content: <QueueOptions name={groupId} /> }
            : { id: 'settings', title: 'Settings', content: <Settings type="group" name={groupId} /> },
        ]}
      />
    </>
  );
}
