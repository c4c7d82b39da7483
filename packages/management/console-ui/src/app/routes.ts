// All pages, by their name in the address.

import type { ComponentType } from 'preact';
import { AccessPage } from '../pages/access/access-page.tsx';
import { BindingsPage } from '../pages/bindings/bindings-page.tsx';
import { ClientsPage } from '../pages/clients/clients-page.tsx';
import { GroupPage } from '../pages/groups/group-page.tsx';
import { GroupsPage } from '../pages/groups/groups-page.tsx';
import { JobPage } from '../pages/jobs/job-page.tsx';
import { NamespacePage } from '../pages/namespaces/namespace-page.tsx';
import { NamespacesPage } from '../pages/namespaces/namespaces-page.tsx';
import { OverviewPage } from '../pages/overview/overview-page.tsx';
import { QueuesPage } from '../pages/queues/queues-page.tsx';
import { FindPage } from '../pages/records/find-page.tsx';
import { RecordPage } from '../pages/records/record-page.tsx';
import { SchedulesPage } from '../pages/schedules/schedules-page.tsx';
import { TopicPage } from '../pages/topics/topic-page.tsx';
import { TopicsPage } from '../pages/topics/topics-page.tsx';
import { TransactionsPage } from '../pages/transactions/transactions-page.tsx';

interface MenuItem {
  readonly title: string;
  /** An SVG path in a square of 24 units. */
  readonly icon: string;
  /** The item links to the first one. */
  readonly pages: Readonly<Record<string, ComponentType>>;
}

export const menu: readonly MenuItem[] = [
  { title: 'Overview', icon: 'M3 13h4l3-8 4 14 3-6h4', pages: { overview: OverviewPage } },
  {
    title: 'Find a record',
    icon: 'M17 10.5a6.5 6.5 0 1 1-13 0 6.5 6.5 0 0 1 13 0M15.5 15.5 20 20',
    pages: { find: FindPage },
  },
  {
    title: 'Topics',
    icon: 'm12 4 9 4.5-9 4.5-9-4.5zM3 12.5l9 4.5 9-4.5M3 16.5l9 4.5 9-4.5',
    pages: { topics: TopicsPage, topic: TopicPage, record: RecordPage },
  },
  {
    title: 'Queues',
    icon: 'M4 7v10M9 7v10M13 12h8m-3-3 3 3-3 3',
    pages: { queues: QueuesPage, queue: GroupPage, job: JobPage },
  },
  {
    title: 'Groups',
    icon: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z',
    pages: { groups: GroupsPage, group: GroupPage },
  },
  { title: 'Bindings', icon: 'M3 12h6l5-6h7M9 12l5 6h7M9 12h12', pages: { bindings: BindingsPage } },
  {
    title: 'Schedules',
    icon: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0M12 7v5l3 2',
    pages: { schedules: SchedulesPage },
  },
  {
    title: 'Transactions',
    icon: 'M4 8h15m-4-4 4 4-4 4M20 16H5m4-4-4 4 4 4',
    pages: { transactions: TransactionsPage },
  },
  { title: 'Clients', icon: 'M3 5h18v11H3zM8 20h8m-4-4v4', pages: { clients: ClientsPage } },
  { title: 'Access', icon: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3', pages: { access: AccessPage } },
  {
    title: 'Namespaces',
    icon: 'M3 6h6l2 2h10v11H3z',
    pages: { namespaces: NamespacesPage, namespace: NamespacePage },
  },
];
