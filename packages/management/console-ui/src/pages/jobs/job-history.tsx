// The attempts of a job with their errors, and the lines that its handler has logged.

import type { ComponentChildren } from 'preact';
import { Badge } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { PayloadText } from '../../components/payload.tsx';
import { Table } from '../../components/table.tsx';
import { Time } from '../../components/values.tsx';
import { formatDuration } from '../../format.ts';
import type { JobDetails } from './job-state.tsx';

interface AttemptProps {
  attempt: number;
  outcome: ComponentChildren;
  worker: string | undefined;
  startedMs?: number | undefined;
  endedMs?: number | undefined;
  children?: ComponentChildren;
}

const Attempt = ({ attempt, outcome, worker, startedMs, endedMs, children }: AttemptProps) => (
  <li class="card stack">
    <div class="heading">
      <div class="row">
        <strong>Attempt {attempt}</strong>
        {outcome}
        {worker && <span class="muted">on {worker}</span>}
      </div>
      {endedMs !== undefined && (
        <span class="muted">
          {startedMs !== undefined && `after ${formatDuration(Math.max(0, endedMs - startedMs))}, `}
          <Time ms={endedMs} isExact />
        </span>
      )}
    </div>
    {children}
  </li>
);

export function Attempts({ job }: { job: JobDetails }) {
  const { state, attempts, failures, worker } = job;
  if (failures.length === 0 && state !== 'active' && state !== 'completed') return null;
  const running = worker && ([worker.clientId, worker.host].filter(Boolean).join(' ') || worker.memberId);
  return (
    <Section title="Attempts">
      <ol class="stack job-attempts">
        {state === 'active' && (
          <Attempt attempt={attempts} outcome={<Badge tone="info">running</Badge>} worker={running} />
        )}
        {state === 'completed' && (
          <Attempt
            attempt={attempts}
            outcome={<Badge tone="good">completed</Badge>}
            worker={job.completedBy}
            startedMs={job.startedMs}
            endedMs={job.finishedMs}
          />
        )}
        {failures.toReversed().map(({ error, stack, failedMs, ...failure }, at) => (
          <Attempt
            key={`${failure.attempt}:${failedMs}`}
            {...failure}
            outcome={<Badge tone="bad">failed</Badge>}
            endedMs={failedMs}
          >
            <p class="job-error">{error || 'The worker has given no reason.'}</p>
            {stack && (
              <details open={at === 0}>
                <summary>Stack trace</summary>
                <PayloadText text={stack} />
              </details>
            )}
          </Attempt>
        ))}
      </ol>
    </Section>
  );
}

export const Logs = ({ job: { logs } }: { job: JobDetails }) =>
  logs.length === 0 ? null : (
    <Section title="Log" description={logs.length >= 100 && 'The last 100 lines.'}>
      <div class="job-log">
        <Table
          label="Log lines"
          rows={[...logs.entries()]}
          rowKey={([at]) => at}
          columns={[
            { title: 'Time', cell: ([, { timeMs }]) => <Time ms={timeMs} isExact /> },
            { title: 'Attempt', kind: 'number', cell: ([, { attempt }]) => attempt },
            { title: 'Line', cell: ([, { line }]) => <code class="job-error">{line}</code> },
          ]}
          empty={null}
        />
      </div>
    </Section>
  );
