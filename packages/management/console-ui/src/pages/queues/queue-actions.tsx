// Pauses, resumes and drains a queue, and removes its rate limit.

import { useState } from 'preact/hooks';
import { post } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Checkbox } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { counted, formatCount } from '../../format.ts';
import { Lag, type Group } from '../groups/backlog.tsx';

const RATE_LIMIT = 'share.rate.limit.max';

const Affected = ({ group }: { group: Group }) => (
  <Facts
    items={{
      'Waiting jobs': <Lag count={group.jobs?.waiting} of={group} />,
      'Retrying jobs': formatCount(group.jobs?.retrying),
      Workers: formatCount(group.memberCount),
    }}
  />
);

export function PauseOrResume({ group, ...button }: { group: Group; variant?: 'primary' }) {
  const { groupId: name, kind, controls } = group;
  const pauses = !controls?.isPaused;
  const label = pauses ? 'Pause' : 'Resume';
  const change = pauses ? ['--set', 'share.paused=true'] : ['--unset', 'share.paused'];
  // The key closes the dialog if another user makes the same change.
  return (
    <Action key={label} label={label} title={`${label} ${name}?`} {...button}>
      <ActionForm
        submit={label}
        command={
          kind === 'queue' ? ['queue', label.toLowerCase(), name] : ['group', 'alter', name, ...change]
        }
        run={() =>
          post('group/pause', { name, isPaused: pauses }).then(
            () => `${name} was ${pauses ? 'paused' : 'resumed'}.`,
          )
        }
      >
        <Affected group={group} />
        <p>
          {pauses
            ? 'Workers finish their active jobs and get no new ones. Jobs can still be added.'
            : 'Workers get jobs again.'}
        </p>
      </ActionForm>
    </Action>
  );
}

export function RemoveRateLimit({ group }: { group: Group }) {
  const name = group.groupId;
  return (
    <Action label="Remove the limit" title="Remove the rate limit?">
      <ActionForm
        submit="Remove limit"
        isDestructive
        command={['group', 'alter', name, '--unset', RATE_LIMIT]}
        run={() =>
          post('settings/change', { type: 'group', name, setting: RATE_LIMIT }).then(
            () => 'The rate limit was removed.',
          )
        }
      >
        <Affected group={group} />
        <p>
          Workers get these jobs as fast as they can process them. An application with the option{' '}
          <code>rateLimit</code> sets the limit again when it starts.
        </p>
      </ActionForm>
    </Action>
  );
}

export const Drain = ({ group }: { group: Group }) => (
  <Action label="Remove jobs" title={`Remove the waiting jobs of ${group.groupId}?`}>
    <DrainForm group={group} />
  </Action>
);

function DrainForm({ group }: { group: Group }) {
  const [delayed, setDelayed] = useState(false);
  const name = group.groupId;
  return (
    <ActionForm
      submit="Remove jobs"
      confirmName={name}
      command={['queue', 'drain', name, ...(delayed ? ['--delayed'] : [])]}
      run={() =>
        post('queue/drain', { name, delayed }).then(() => `The waiting jobs of ${name} were removed.`)
      }
    >
      <Affected group={group} />
      <p>
        All jobs that are waiting or retrying when you confirm are removed without running. Active and dead
        jobs stay.
      </p>
      <Checkbox
        label={`Also remove ${counted(group.jobs!.delayed, 'delayed job')}`}
        value={delayed}
        onChange={setDelayed}
      />
    </ActionForm>
  );
}
