// What a table shows of the jobs in each state.

import type { Input } from '../../api.ts';
import { Badge } from '../../components/feedback.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import type { Column } from '../../components/table.tsx';
import { recordHref, Time } from '../../components/values.tsx';
import { formatDuration, UNKNOWN } from '../../format.ts';
import type { Group } from '../groups/backlog.tsx';
import { Skip } from '../groups/group-actions.tsx';
import { RunNow } from '../jobs/job-actions.tsx';
import { jobHref } from '../jobs/job-state.tsx';
import { DeadJobActions, type Job } from './dead-jobs.tsx';

const identity = ({ kind, groupId }: Group): Column<Job> => ({
  title: 'Job',
  cell: (job) => (
    <div class="job-name">
      <a href={kind === 'queue' ? jobHref(groupId, job.id) : recordHref(job.record)}>{job.id}</a>
      {job.name && <small>{job.name}</small>}
      {job.key && (
        <small>
          key <PayloadLine payload={job.key} />
        </small>
      )}
    </div>
  ),
});
const payload: Column<Job> = {
  title: 'Data',
  cell: ({ value }) => (
    <div class="job-payload">
      <PayloadLine payload={value} />
    </div>
  ),
};
const attempts: Column<Job> = { title: 'Attempts', kind: 'number', cell: (job) => job.attempts };
const age: Column<Job> = { title: 'Age', kind: 'number', cell: ({ ageMs }) => formatDuration(ageMs) };
const failed: Column<Job> = {
  title: 'Failed',
  kind: 'number',
  cell: ({ ageMs }) => `${formatDuration(ageMs)} ago`,
};
const lastError: Column<Job> = {
  title: 'Last error',
  cell: (job) => <div class="job-error">{job.lastError ?? UNKNOWN}</div>,
};
const worker: Column<Job> = {
  title: 'Worker',
  cell: ({ worker: last }) =>
    last ? (
      <>
        <span title={last.memberId}>{last.clientId || last.memberId.slice(0, 8)}</span>
        <small>{last.host ?? 'disconnected'}</small>
      </>
    ) : (
      UNKNOWN
    ),
};
const due = (title: string): Column<Job> => ({
  title,
  kind: 'number',
  cell: ({ dueMs }) => (dueMs === undefined ? 'due now' : <Time ms={dueMs} />),
});

export function jobColumns(group: Group, state: Input<'group/jobs'>['state']): readonly Column<Job>[] {
  const actions = (cell: Column<Job>['cell']): Column<Job> => ({ title: 'Actions', kind: 'actions', cell });
  // Before its first worker, a queue has no group that could skip a job.
  const skip = actions(({ record }) => group.state && <Skip group={group} record={record} isInRow />);
  const runNow: Column<Job>['cell'] = ({ id, dueMs }) =>
    group.kind === 'queue' && dueMs !== undefined && <RunNow name={group.groupId} id={id} isInRow />;
  const runOrSkip = actions((job) => (
    <>
      {runNow(job)}
      {skip.cell(job)}
    </>
  ));
  const close = actions((job) =>
    job.origin ? (
      <DeadJobActions group={group} job={job} />
    ) : (
      <Badge tone="warning">dead letter paused</Badge>
    ),
  );
  const details = {
    waiting: [age, skip],
    active: [lastError, worker, attempts, age, skip],
    retrying: [lastError, worker, attempts, due('Next try'), runOrSkip],
    delayed: [due('Due'), actions(runNow)],
    'waiting-children': [age],
    dead: [lastError, attempts, failed, close],
  };
  return [identity(group), payload, ...details[state]];
}
