// Why an unfinished job is not running: its own reason, and then those of its queue.

import { Notice } from '../../components/feedback.tsx';
import { Time } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { toneOf, type Cause, type Group } from '../groups/backlog.tsx';
import { nextStep } from '../groups/causes.tsx';
import { JobLink, type JobDetails } from './job-state.tsx';

/** These also keep a job from starting when its own wait is over. */
const OBSTACLES: readonly Cause['type'][] = ['no-leader', 'paused', 'no-members'];
/** These matter only for a job that could start now. */
const BOTTLENECKS: readonly Cause['type'][] = [
  'open-transaction',
  'max-active',
  'rate-limit',
  'busy',
  'slow',
];

export function JobWait({ queue, job, group }: { queue: string; job: JobDetails; group: Group | undefined }) {
  if (job.blockedBy !== undefined)
    return (
      <Notice tone="warning" title="It has succeeded, and its result waits">
        <p class="job-error">{job.blockedBy}</p>
      </Notice>
    );
  if (['active', 'dead', 'completed', 'cancelled'].includes(job.state)) return null;
  const own = ownReason(queue, job);
  const types = own ? OBSTACLES : [...OBSTACLES, ...BOTTLENECKS];
  const causes = group?.causes.filter(({ type }) => types.includes(type)) ?? [];
  return (
    <section class="stack" aria-label="Why it waits">
      {own}
      {causes.map((cause) => (
        <Notice key={cause.type} tone={toneOf(cause)} title={cause.title} actions={nextStep(group!, cause)}>
          <p>{cause.detail}</p>
        </Notice>
      ))}
      {!own && causes.length === 0 && (
        <Notice tone="info" title="Waiting for a worker">
          <p>Jobs with a higher priority run first, and then earlier ones.</p>
        </Notice>
      )}
    </section>
  );
}

function ownReason(queue: string, { state, dueMs, keyBlock, lastError, children }: JobDetails) {
  if (state === 'waiting-children') return <AwaitedChildren summary={children} />;
  if (dueMs !== undefined) {
    const isDelayed = state === 'delayed';
    return (
      <Notice
        tone={isDelayed ? 'info' : 'warning'}
        title={isDelayed ? 'Delayed' : 'Waiting for its next attempt'}
      >
        <p>
          It is due <Time ms={dueMs} />, at <Time ms={dueMs} isExact />.
          {lastError && ` Last error: ${lastError}`}
        </p>
      </Notice>
    );
  }
  if (keyBlock === undefined) return undefined;
  const { by } = keyBlock;
  return (
    <Notice tone="warning" title="Waiting for an earlier job with its key">
      <p>
        Jobs with the same key run one after the other.{' '}
        {by && (
          <>
            The first one is <JobLink queue={queue} id={by.id} />, which is {by.state}.
          </>
        )}
      </p>
    </Notice>
  );
}

function AwaitedChildren({ summary }: { summary: JobDetails['children'] }) {
  const dead = summary?.waitingFor.find(({ state }) => state === 'dead');
  if (dead !== undefined)
    return (
      <Notice tone="bad" title="Waiting for a dead child">
        <p>
          It waits until you resend or discard <JobLink {...dead} /> in {dead.queue}.
          {dead.lastError && ` Last error: ${dead.lastError}`}
        </p>
      </Notice>
    );
  return (
    <Notice
      tone="info"
      title={`Waiting for ${summary ? counted(summary.total - summary.ended, 'child', 'children') : 'its children'}`}
    >
      <p>It runs when all of them have ended. Open a child to see why that one waits.</p>
    </Notice>
  );
}
