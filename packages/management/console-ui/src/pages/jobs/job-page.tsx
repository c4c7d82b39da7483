// One job of a queue: why it waits, its data and result, and its attempts. Without the name of a queue, it
// searches all of them.

import type { Payload } from '@tidemark/console';
import { useQuery, type Output } from '../../api.ts';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { Facts, Page, Section } from '../../components/layout.tsx';
import { HeaderTable, PayloadLine, PayloadView } from '../../components/payload.tsx';
import { Command, QueueLink, recordHref, Time, TopicLink } from '../../components/values.tsx';
import { inspectPayload } from '../../payload-text.ts';
import { href, parameter } from '../../router.ts';
import { formatAddress } from '../groups/backlog.tsx';
import { JobActions } from './job-actions.tsx';
import { Children } from './job-children.tsx';
import { Attempts, Logs } from './job-history.tsx';
import { JobSearch, JobSearchField, NoSuchJob } from './job-search.tsx';
import { JobLink, JobState, type JobDetails } from './job-state.tsx';
import { JobWait } from './job-wait.tsx';

const CANCEL_REASONS: Readonly<Record<string, string>> = {
  cancelled: 'It was cancelled by its ID.',
  drained: 'It was removed together with other waiting jobs.',
  discarded: 'It had failed for good, and was discarded.',
  replaced: 'A later job with the same ID has replaced it.',
};

/** Progress and log lines change quickly. */
const refreshMsOf = (data: Output<'job'> | undefined): number =>
  data?.job?.state === 'active' ? 1_000 : 5_000;

export function JobPage() {
  const [name, id] = [parameter('name'), parameter('id') ?? ''];
  if (name !== undefined) return <JobOfQueue queue={name} id={id} />;
  return (
    <Page title={id} parent={{ title: 'Queues', href: href('queues') }} actions={<JobSearchField />}>
      <JobSearch id={id} />
    </Page>
  );
}

function JobOfQueue({ queue, id }: { queue: string; id: string }) {
  const query = useQuery('job', { name: queue, id }, refreshMsOf);
  const job = query.data?.job;
  const needsGroup = job !== undefined && !['active', 'completed', 'cancelled'].includes(job.state);
  const group = useQuery('group', needsGroup ? { name: queue } : undefined).data;
  return (
    <Page
      title={id}
      parent={{ title: queue, href: href('queue', { name: queue }) }}
      badges={job && <JobState state={job.state} />}
      description={job?.name}
      actions={
        job ? (
          <JobActions queue={queue} job={job} group={group} />
        ) : (
          query.data && <JobSearchField queue={queue} />
        )
      }
    >
      <Loaded query={query}>
        {() =>
          job === undefined ? (
            <NoSuchJob title={`${queue} has no job with this ID`}>
              <a href={href('job', { id })}>Search all queues</a>
            </NoSuchJob>
          ) : (
            <>
              <JobWait queue={queue} job={job} group={group} />
              <Outcome job={job} />
              {job.children && <Children queue={queue} id={id} summary={job.children} />}
              <Content queue={queue} job={job} />
              <Attempts job={job} />
              <Logs job={job} />
              <Command args={['queue', 'find', ...(id.startsWith('-') ? ['--'] : []), queue, id]} />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Outcome({ job: { state, cancelReason = '', lastError } }: { job: JobDetails }) {
  if (state === 'dead')
    return (
      <Notice tone="bad" title="It has failed for good">
        <p class="job-error">{lastError ?? 'It stays until you resend or discard it.'}</p>
      </Notice>
    );
  return state === 'cancelled' ? (
    <Notice tone="neutral" title={CANCEL_REASONS[cancelReason] ?? 'It was cancelled.'} />
  ) : null;
}

function Content({ queue, job }: { queue: string; job: JobDetails }) {
  const { state, record, topic, key, value, result, progress, parent, addedMs, finishedMs } = job;
  const hasEnded = state === 'completed' || state === 'cancelled';
  const isDeleted = hasEnded && value === null && job.headerCount === 0;
  const time = (ms: number | undefined) => (ms === undefined ? undefined : <Time ms={ms} isExact />);
  return (
    <Section title="Details">
      <div class="record-content">
        <div class="stack">
          {isDeleted ? (
            <p class="card muted">The job had no data, or it is not stored any more.</p>
          ) : (
            <PayloadView label="Data" payload={value} />
          )}
          {result && <PayloadView label="Result" payload={result} />}
        </div>
        <div class="stack">
          <div class="card">
            <Facts
              items={{
                Progress: progress ? <Progress payload={progress} /> : undefined,
                Parent: parent && (
                  <>
                    <JobLink {...parent} /> in <QueueLink name={parent.queue} />
                  </>
                ),
                Revision: job.revision || undefined,
                Attempts: job.attempts,
                // The time of a parent changes when its last child ends.
                [job.children && state !== 'waiting-children' ? 'Ready' : 'Added']: time(addedMs),
                Ended: time(finishedMs),
                Key: key ? <PayloadLine payload={key} wraps /> : undefined,
                'From topic': topic === queue ? undefined : <TopicLink name={topic} />,
                // A delayed job or a parent has no record until it is ready.
                Record:
                  state === 'delayed' || state === 'waiting-children' || isDeleted ? undefined : (
                    <a href={recordHref(record)}>{formatAddress(record)}</a>
                  ),
              }}
            />
          </div>
          {job.headerCount > 0 && (
            <details>
              <summary>Headers</summary>
              <HeaderTable headers={job.headers} headerCount={job.headerCount} />
            </details>
          )}
        </div>
      </div>
    </Section>
  );
}

/** A number from 0 to 100 is taken as a percentage. */
function Progress({ payload }: { payload: NonNullable<Payload> }) {
  const percent = Number(inspectPayload(payload).text);
  if (!(percent >= 0 && percent <= 100)) return <PayloadLine payload={payload} wraps />;
  return (
    <span>
      <progress aria-label="Progress" max={100} value={percent} /> {percent} %
    </span>
  );
}
