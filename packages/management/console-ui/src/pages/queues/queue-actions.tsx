// Pauses, resumes, drains and deletes a queue, and removes its rate limit.

import { useState } from 'preact/hooks';
import { post, useQuery } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { Checkbox } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { counted, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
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
  const [name, isQueue] = [group.groupId, group.kind === 'queue'];
  const remove = () =>
    isQueue
      ? post('queue/alter', { name, options: { rateLimit: 'none' } })
      : post('settings/change', { type: 'group', name, setting: RATE_LIMIT });
  return (
    <Action label="Remove the limit" title="Remove the rate limit?">
      <ActionForm
        submit="Remove limit"
        isDestructive
        command={
          isQueue
            ? ['queue', 'alter', name, '--rate-limit', 'none']
            : ['group', 'alter', name, '--unset', RATE_LIMIT]
        }
        run={() => remove().then(() => 'The rate limit was removed.')}
      >
        <Affected group={group} />
        <p>
          Workers get these jobs as fast as they can process them. An application sets a limit again only if
          it is deployed with another <code>rateLimit</code>.
        </p>
      </ActionForm>
    </Action>
  );
}

export const DeleteQueue = ({ group }: { group: Group }) => (
  <Action label="Delete" title={`Delete ${group.groupId}?`}>
    <DeleteForm group={group} />
  </Action>
);

function DeleteForm({ group }: { group: Group }) {
  const { groupId: name, jobs } = group;
  const latest = useQuery('queue', { name }, Infinity);
  // A failed attempt repeats all queries. The next one must not delete a newer queue with this name.
  const [confirmed, setConfirmed] = useState<typeof latest>();
  const queue = confirmed ?? latest;
  const remove = async (): Promise<string> => {
    setConfirmed(queue);
    await post('queue/delete', { name, id: queue.data!.id });
    location.assign(href('queues'));
    return `Deleted ${name}.`;
  };
  return (
    <ActionForm
      submit="Delete queue"
      confirmName={name}
      isReady={queue.data !== undefined}
      command={['queue', 'delete', name]}
      run={remove}
    >
      <p>
        This deletes the queue with its topics, its bindings and all its jobs. It cannot be undone. An
        application that still uses the queue creates it again.
      </p>
      <Loaded query={queue}>
        {() => (
          <Facts
            items={{
              'Waiting jobs': <Lag count={jobs?.waiting} of={group} />,
              'Active jobs': formatCount(jobs?.active),
              'Retrying jobs': formatCount(jobs?.retrying),
              'Delayed jobs': formatCount(jobs?.delayed),
              'Dead jobs': formatCount(jobs?.dead),
            }}
          />
        )}
      </Loaded>
    </ActionForm>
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
