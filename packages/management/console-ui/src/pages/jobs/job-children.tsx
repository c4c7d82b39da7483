// The children of a job in a flow, with their states and results.

import { useQuery, type Output } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import { PagedTable, paging } from '../../components/table.tsx';
import { QueueLink } from '../../components/values.tsx';
import { formatCount } from '../../format.ts';
import { JobLink, JobState, type JobDetails } from './job-state.tsx';

type Child = Output<'job/children'>['rows'][number];

export function Children({
  queue,
  id,
  summary,
}: {
  queue: string;
  id: string;
  summary: NonNullable<JobDetails['children']>;
}) {
  const query = useQuery('job/children', { name: queue, id, ...paging(), pageSize: 20 });
  // The list knows only how children have ended. The summary has the current states of the first unfinished
  // ones.
  const current = (child: Child) =>
    child.state === 'dead' || child.state === 'pending'
      ? summary.waitingFor.find((each) => each.queue === child.queue && each.id === child.id)
      : undefined;
  return (
    <Section
      title="Children"
      description={`${formatCount(summary.ended)} of ${formatCount(summary.total)} have ended.`}
    >
      <Loaded query={query}>
        {(data) => (
          <PagedTable
            label="Children"
            data={data}
            rowKey={(child) => `${child.queue} ${child.id}`}
            columns={[
              {
                title: 'Job',
                cell: (child) => (
                  <div class="job-name">
                    <JobLink queue={child.queue} id={child.id} />
                    {child.optional && <small>optional</small>}
                  </div>
                ),
              },
              { title: 'Queue', cell: (child) => <QueueLink name={child.queue} /> },
              { title: 'State', cell: (child) => <JobState state={current(child)?.state ?? child.state} /> },
              {
                title: 'Progress',
                cell: (child) => {
                  const progress = current(child)?.progress;
                  return (
                    progress && (
                      <div class="job-payload">
                        <PayloadLine payload={progress} />
                      </div>
                    )
                  );
                },
              },
              {
                title: 'Result or error',
                cell: (child) =>
                  child.result ? (
                    <div class="job-payload">
                      <PayloadLine payload={child.result} />
                    </div>
                  ) : (
                    <div class="job-error">{current(child)?.lastError ?? child.reason}</div>
                  ),
              },
            ]}
            empty={null}
          />
        )}
      </Loaded>
    </Section>
  );
}
