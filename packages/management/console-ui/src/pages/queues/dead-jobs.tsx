// Discards one dead job or all, or runs them again: a queue resends them, and a share group redelivers them.

import { post, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Facts } from '../../components/layout.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import { counted, formatCount } from '../../format.ts';
import { formatAddress, type Group } from '../groups/backlog.tsx';

export type Job = Output<'group/jobs'>['jobs'][number];

interface Selection {
  group: Group;
  job: Pick<Job, 'id' | 'lastError' | 'origin' | 'parent' | 'record' | 'value'> | 'all';
  /** Default: true for one job. */
  isInRow?: boolean;
}

const WORDS = {
  resend: ['Resend', 'Resent'],
  redeliver: ['Redeliver', 'Redelivered'],
  discard: ['Discard', 'Discarded'],
} as const;

export const DeadJobActions = (selection: Selection) => (
  <>
    <Close action={selection.group.kind === 'queue' ? 'resend' : 'redeliver'} {...selection} />
    <Close action="discard" {...selection} />
  </>
);

function effectOnParents({ group, job }: Selection): string {
  if (job !== 'all')
    return job.parent ? ` Unless it is optional, its parent ${job.parent.id} fails for good.` : '';
  return group.kind === 'queue'
    ? ' If jobs are required children in a flow, their parents fail for good.'
    : '';
}

function effectOf(action: keyof typeof WORDS, selection: Selection): string {
  const { groupId } = selection.group;
  if (action === 'discard')
    return `A discarded job does not run again.${effectOnParents(selection)} This cannot be undone.`;
  return action === 'resend'
    ? `A resent job is added to the queue again, with new attempts. Other groups get it only if they read the topic ${groupId}.`
    : `A redelivered job gets new attempts in ${groupId}. Other groups do not get it again.`;
}

function Close({ action, group, job, isInRow = job !== 'all' }: Selection & { action: keyof typeof WORDS }) {
  const [name, isQueue, isAll] = [group.groupId, group.kind === 'queue', job === 'all'];
  const [verb, done] = WORDS[action];
  const label = isAll ? `${verb} all` : verb;
  const mode = action === 'resend' ? 'copy' : action;
  // The command line lists the dead letters of a queue, and the original records of a share group.
  const listed = job === 'all' ? '--all' : formatAddress(isQueue ? job.record : job.origin!);
  const run = async (): Promise<string> => {
    const { count } = await post('group/close-dead-letters', {
      name,
      mode,
      record: job === 'all' ? job : job.record,
    });
    return count === 0
      ? 'Nothing was changed: no open dead letter was found.'
      : `${done} ${counted(count, 'job')} of ${name}.`;
  };
  return (
    <Action
      label={label}
      title={`${verb} ${isAll ? 'all dead jobs' : 'this job'}?`}
      {...(isInRow && { variant: 'small' })}
    >
      <ActionForm
        submit={label}
        isDestructive={action === 'discard'}
        confirmName={isAll && action === 'discard' ? name : undefined}
        command={[isQueue ? 'queue' : 'dlq', action, name, listed]}
        run={run}
      >
        <Facts
          items={
            job === 'all'
              ? { 'Dead jobs': `${formatCount(group.jobs?.dead)}, and any that fail before you confirm` }
              : { ID: job.id, Payload: <PayloadLine payload={job.value} />, 'Last error': job.lastError }
          }
        />
        <p>{effectOf(action, { group, job })}</p>
      </ActionForm>
    </Action>
  );
}
