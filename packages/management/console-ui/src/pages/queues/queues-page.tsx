// All queues, with their jobs by state and the causes of their backlog.

import { Empty } from '../../components/feedback.tsx';
import { Page } from '../../components/layout.tsx';
import { ListFilter } from '../../components/table.tsx';
import { Copyable } from '../../components/values.tsx';
import { formatCount } from '../../format.ts';
import { BacklogList, figureColumn, Lag, leadingColumns, oldestColumn } from '../groups/backlog.tsx';
import { JobSearchField } from '../jobs/job-search.tsx';

const columns = [
  ...leadingColumns,
  figureColumn('Workers', ({ memberCount }) => formatCount(memberCount)),
  figureColumn('Waiting', (backlog) => <Lag count={backlog.jobs?.waiting} of={backlog} />),
  figureColumn('Active', ({ jobs }) => formatCount(jobs?.active)),
  figureColumn('Retrying', ({ jobs }) => formatCount(jobs?.retrying)),
  figureColumn('Delayed', ({ jobs }) => formatCount(jobs?.delayed)),
  oldestColumn,
];

export const QueuesPage = () => (
  <Page
    title="Queues"
    description="The jobs of each queue, and why they wait."
    actions={
      <>
        <ListFilter label="Filter queues" />
        <JobSearchField />
      </>
    }
  >
    <BacklogList
      path="queues"
      label="Queues"
      columns={columns}
      empty={
        <Empty title="No queues yet">
          <p>A queue is created when your application adds its first job.</p>
          <Copyable text="await tidemark.queue('emails').add({ to: 'ada@example.com' });" />
        </Empty>
      }
    />
  </Page>
);
