// The dialogs that create and change users. Their commands prompt for the password, so they never contain it.

import { useState } from 'preact/hooks';
import { post, useQuery, type Input, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { counted } from '../../format.ts';
import { useUser } from '../../session.ts';

export type UserRow = Output<'users'>['rows'][number];

const PasswordField = (props: { label: string; value: string; onChange: (value: string) => void }) => (
  <TextField
    {...props}
    type="password"
    autocomplete="new-password"
    hint="It cannot be shown later. The command prompts for it."
    required
  />
);

export function CreateUserForm({ name }: { name?: string }) {
  const [user, setUser] = useState(name ?? '');
  const [password, setPassword] = useState('');
  const [mechanism, setMechanism] = useState<Input<'users/create'>['mechanism']>('SCRAM-SHA-256');
  return (
    <ActionForm
      submit={name === undefined ? 'Create user' : 'Set password'}
      command={['user', 'create', user || 'NAME', '--mechanism', mechanism]}
      run={() => post('users/create', { user, password, mechanism }).then(() => `${user} has a password.`)}
    >
      <TextField label="Name" value={user} onChange={setUser} disabled={name !== undefined} required />
      <PasswordField label="Password" value={password} onChange={setPassword} />
      <SelectField
        label="Mechanism"
        value={mechanism}
        onChange={setMechanism}
        options={(['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const).map((each) => [each, each])}
      />
    </ActionForm>
  );
}

function RotateForm({ user }: { user: string }) {
  const [password, setPassword] = useState('');
  const [hours, setHours] = useState('24');
  return (
    <ActionForm
      submit="Change password"
      command={['user', 'rotate', user, '--keep-old', `${hours}h`]}
      run={() =>
        post('users/rotate', { user, password, overlapMs: Number(hours) * 3_600_000 }).then(
          () => `${user} has a new password.`,
        )
      }
    >
      <UserImpact user={user} />
      <PasswordField label="New password" value={password} onChange={setPassword} />
      <SelectField
        label="The current password expires"
        hint="Clients that still use it are then disconnected. An even older password expires now."
        value={hours}
        onChange={setHours}
        options={[
          ['0', 'Now'],
          ['1', 'In 1 hour'],
          ['24', 'In 1 day'],
          ['168', 'In 7 days'],
        ]}
      />
    </ActionForm>
  );
}

export const UserImpact = ({ user }: { user: string }) => (
  <>
    <Loaded query={useQuery('users/impact', { user }, Infinity)}>
      {({ connections, isComplete, acls }) => (
        <p>
          {user} has {!isComplete && 'at least'} {counted(connections, 'open connection')} and{' '}
          {counted(acls, 'ACL')}.
        </p>
      )}
    </Loaded>
    {useUser().principal === `User:${user}` && (
      <Notice tone="warning" title="You are logged in as this user" />
    )}
  </>
);

export const UserActions = ({ user, mechanisms, previousExpiresAtMs, isLocked }: UserRow) => (
  <>
    {isLocked && (
      <Action label="Unlock" title={`Unlock ${user}?`} variant="small">
        <ActionForm
          submit="Unlock user"
          isDestructive
          command={['user', 'unlock', user]}
          run={() => post('users/unlock', { user }).then(() => `Unlocked ${user}.`)}
        >
          <p>
            {user} was removed from a namespace. It becomes an ordinary user, which may do everything unless
            ACLs are enforced.
          </p>
        </ActionForm>
      </Action>
    )}
    {previousExpiresAtMs !== undefined && (
      <Action label="Revoke old password" title={`Revoke the old password of ${user}?`} variant="small">
        <ActionForm
          submit="Revoke"
          isDestructive
          command={['user', 'discard-old', user]}
          run={() => post('users/discard-old', { user }).then(() => 'Revoked the old password.')}
        >
          <UserImpact user={user} />
          <p>Clients that still use the old password are disconnected.</p>
        </ActionForm>
      </Action>
    )}
    {mechanisms.length === 0 && !isLocked && (
      <Action label="Set password" variant="small">
        <CreateUserForm name={user} />
      </Action>
    )}
    {mechanisms.length > 0 && (
      <>
        <Action label="Change password" title={`Change the password of ${user}`} variant="small">
          <RotateForm user={user} />
        </Action>
        <Action label="Delete" title={`Delete ${user}?`} variant="small">
          <ActionForm
            submit="Delete user"
            confirmName={user}
            command={['user', 'delete', user]}
            run={() => post('users/delete', { user }).then(() => `Deleted the password of ${user}.`)}
          >
            <UserImpact user={user} />
            <p>
              Its recurring records are paused. Its password is deleted, and the clients that use it are
              disconnected. Its ACLs, quotas and namespace still apply to a new user with this name.
            </p>
          </ActionForm>
        </Action>
      </>
    )}
  </>
);
