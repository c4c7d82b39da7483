// The completed jobs that a queue has kept, the latest first.

import { useQuery, type Output } from '../../api.ts';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { Time } from '../../components/values.tsx';
import { formatDuration, UNKNOWN } from '../../format.ts';
import { hrefWith, parameter } from '../../router.ts';
import { JobLink } from '../jobs/job-state.tsx';

type CompletedJob = Output<'queue/completed'>['jobs'][number];

const columnsFor = (queue: string): readonly Column<CompletedJob>[] => [
  {
    title: 'Job',
    cell: ({ id, name }) => (
      <div class="job-name">
        <JobLink queue={queue} id={id} />
        {name && <small>{name}</small>}
      </div>
    ),
  },
  {
    title: 'Result',
    cell: ({ result }) => (
      <div class="job-payload">{result ? <PayloadLine payload={result} /> : UNKNOWN}</div>
    ),
  },
  { title: 'Worker', cell: ({ completedBy }) => completedBy },
  { title: 'Attempts', kind: 'number', cell: ({ attempts }) => attempts },
  {
    title: 'Duration',
    kind: 'number',
    cell: ({ startedMs, finishedMs }) => formatDuration(startedMs && Math.max(0, finishedMs - startedMs)),
  },
  { title: 'Completed', kind: 'number', cell: ({ finishedMs }) => <Time ms={finishedMs} /> },
];

export function CompletedJobs({ queue }: { queue: string }) {
  const after = parameter('after');
  return (
    <Loaded query={useQuery('queue/completed', { name: queue, after })}>
      {({ jobs, hasMore }) => (
        <>
          <Table
            label="Completed jobs"
            rows={jobs}
            columns={columnsFor(queue)}
            rowKey={({ position }) => position}
            empty={
              <Empty title={`No ${after === undefined ? '' : 'more '}completed jobs`}>
                <p>
                  Completed jobs stay here for the time and size of the option <code>keepFinished</code>.
                </p>
              </Empty>
            }
          />
          <div class="row end">
            {after !== undefined && (
              <a class="button" href={hrefWith({ after: undefined })}>
                First page
              </a>
            )}
            {hasMore && (
              <a class="button" href={hrefWith({ after: jobs.at(-1)!.position })}>
                Next
              </a>
            )}
          </div>
        </>
      )}
    </Loaded>
  );
}
