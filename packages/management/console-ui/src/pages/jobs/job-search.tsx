// Opens a job by its ID, in one queue or in any.

import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { useQuery, type Output } from '../../api.ts';
import { Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Table } from '../../components/table.tsx';
import { QueueLink } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { href } from '../../router.ts';
import { jobHref, JobLink, JobState } from './job-state.tsx';

export function JobSearchField({ queue }: { queue?: string | undefined }) {
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const id = (event.currentTarget as HTMLFormElement).querySelector('input')!.value.trim();
    if (id !== '') location.assign(href('job', { name: queue, id }));
  };
  return (
    <form role="search" onSubmit={onSubmit}>
      <input type="search" class="filter" aria-label="Find a job by ID" placeholder="Find a job by ID" />
    </form>
  );
}

export const NoSuchJob = ({ title, children }: { title: string; children?: ComponentChildren }) => (
  <Empty title={title}>
    <p>
      A queue forgets a finished job after the time or size of its option <code>keepFinished</code>.
    </p>
    {children}
  </Empty>
);

export const JobSearch = ({ id }: { id: string }) => (
  <Loaded query={useQuery('job/search', { id }, Infinity)}>
    {(result) => <Found id={id} {...result} />}
  </Loaded>
);

function Found({ id, found, skippedCount }: Output<'job/search'> & { id: string }) {
  const only = found.length === 1 && skippedCount === 0 ? found[0]!.queue : undefined;
  useEffect(() => {
    if (only !== undefined) location.replace(jobHref(only, id));
  }, [only, id]);
  return (
    <>
      {skippedCount > 0 && (
        <Notice tone="warning" title={`${counted(skippedCount, 'queue')} could not be searched`}>
          <p>Search on the page of a queue to see why.</p>
        </Notice>
      )}
      <Table
        label="Jobs with this ID"
        rows={found}
        rowKey={({ queue }) => queue}
        columns={[
          { title: 'Job', cell: ({ queue }) => <JobLink queue={queue} id={id} /> },
          { title: 'Queue', cell: ({ queue }) => <QueueLink name={queue} /> },
          { title: 'Name', cell: ({ name }) => name },
          { title: 'State', cell: ({ state }) => <JobState state={state} /> },
        ]}
        empty={<NoSuchJob title="No job with this ID was found" />}
      />
    </>
  );
}
