// The actions that apply to a job in its current state.

import { post } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import type { Group } from '../groups/backlog.tsx';
import { DeadJobActions } from '../queues/dead-jobs.tsx';
import type { JobDetails } from './job-state.tsx';

interface Target {
  name: string;
  id: string;
}

/** An ID can look like a flag. */
const commandFor = (verb: string, { name, id }: Target): readonly string[] =>
  id.startsWith('-') ? ['queue', verb, '--', name, id] : ['queue', verb, name, id];

export function JobActions({
  queue,
  job,
  group,
}: {
  queue: string;
  job: JobDetails;
  group: Group | undefined;
}) {
  const { id, state, dueMs } = job;
  if (state === 'completed' || state === 'cancelled') return null;
  if (state === 'dead') {
    // A job whose dead letter is paused is still in its own topic.
    const hasDeadLetter = job.record.topic === group?.controls?.deadLetterTopic;
    return hasDeadLetter ? <DeadJobActions group={group} job={job} isInRow={false} /> : null;
  }
  return (
    <>
      {dueMs !== undefined && state !== 'waiting-children' && <RunNow name={queue} id={id} />}
      <Cancel name={queue} id={id} job={job} />
    </>
  );
}

export const RunNow = ({ isInRow = false, ...target }: Target & { isInRow?: boolean }) => (
  <Action label="Run now" title="Run this job now?" variant={isInRow ? 'small' : 'primary'}>
    <ActionForm
      submit="Run now"
      command={commandFor('run-now', target)}
      run={() => post('job/run-now', target).then(() => `Job ${target.id} is due now.`)}
    >
      <p>
        Job {target.id} stops waiting for its delay or backoff, and goes to the next free worker. A pause, the
        limits of the queue and earlier jobs with its key still apply.
      </p>
    </ActionForm>
  </Action>
);

const Cancel = ({ job: { state, parent }, ...target }: Target & { job: JobDetails }) => (
  <Action label="Cancel job" title="Cancel this job?">
    <ActionForm
      submit="Cancel job"
      isDestructive
      command={commandFor('cancel', target)}
      run={() => post('job/cancel', target).then(() => `Job ${target.id} was cancelled.`)}
    >
      <p>
        Job {target.id} will not run again, and cannot be resent.
        {state === 'waiting-children' && ' Its children continue.'}
        {parent && ` Unless it is optional, its parent ${parent.id} fails for good.`}
        {state === 'active' &&
          ' Its worker is told to stop, and its result is ignored. What it has already done stays.'}
      </p>
    </ActionForm>
  </Action>
);
