// The forms that create and change a namespace.

import { useState } from 'preact/hooks';
import { post, type Output } from '../../api.ts';
import { ActionForm } from '../../components/action.tsx';
import { Checkbox, TextField } from '../../components/form.tsx';
import { useLimitFields, type Limit } from '../../components/limits.tsx';
import { counted, formatBytes } from '../../format.ts';
import type { Generated } from './new-passwords.tsx';

export type Namespace = Output<'namespaces/describe'>;
type Changes = Readonly<Record<string, string | null>>;
type FlaggedLimit = Limit & { flag: string };
type OnGenerated = (generated: Generated) => void;

const LIMITS: readonly FlaggedLimit[] = [
  { name: 'maxPartitions', flag: '--max-partitions', label: 'Partitions' },
  { name: 'maxStorageBytes', flag: '--max-storage', label: 'Storage', isSize: true },
  { name: 'maxGroups', flag: '--max-groups', label: 'Groups and queues' },
  { name: 'maxTransactionalIds', flag: '--max-transactional-ids', label: 'Transactional IDs' },
  {
    name: 'producerByteRate',
    flag: '--producer-byte-rate',
    label: 'Written per second and broker',
    isSize: true,
  },
  {
    name: 'consumerByteRate',
    flag: '--consumer-byte-rate',
    label: 'Read per second and broker',
    isSize: true,
  },
  { name: 'maxConnections', flag: '--max-connections', label: 'Connections per broker' },
];

const limitOptions = (changes: Changes): string[] =>
  LIMITS.flatMap(({ name, flag }) => (name in changes ? [flag, changes[name] ?? 'none'] : []));
const linesOf = (text: string): string[] => text.split('\n').flatMap((line) => line.trim() || []);
export const defaultsText = (defaults: Changes): string =>
  Object.entries(defaults)
    .map((entry) => entry.join('='))
    .join('\n');

/** The names in certificates contain commas and spaces, so each user has a line. */
function useUserFields(flag: string) {
  const [text, setText] = useState('');
  const [withPasswords, setWithPasswords] = useState(true);
  const users = linesOf(text);
  return {
    users,
    withPasswords,
    options: [...users.flatMap((user) => [flag, user]), ...(withPasswords ? [] : ['--no-passwords'])],
    fields: (
      <>
        <TextField
          label="Users"
          rows={2}
          hint="One per line. Existing users lose their access to everything outside of the namespace."
          value={text}
          onChange={setText}
        />
        <Checkbox label="Generate missing passwords" value={withPasswords} onChange={setWithPasswords} />
      </>
    ),
  };
}

function useDefaultsField(label: string, flag: string, current: Changes) {
  const [initial] = useState(current);
  const [text, setText] = useState(defaultsText(initial));
  const entries = linesOf(text).map((line) => line.split(/\s*=\s*(.*)/));
  const wanted = new Map(entries.map(([name, value]) => [name!, value]));
  const changed = [...new Set([...Object.keys(initial), ...wanted.keys()])].filter(
    (name) => wanted.get(name) !== initial[name],
  );
  return {
    isValid: entries.every((parts) => parts.length > 1),
    changes: Object.fromEntries(changed.map((name) => [name, (wanted.get(name) ?? '') || null])),
    options: changed.flatMap((name) => [flag, `${name}=${wanted.get(name) ?? ''}`]),
    field: (
      <TextField label={label} rows={2} hint="One name=value per line." value={text} onChange={setText} />
    ),
  };
}

export function CreateForm({ onGenerated }: { onGenerated: OnGenerated }) {
  const [name, setName] = useState('');
  const [adopt, setAdopt] = useState(false);
  const [allowAnonymous, setAllowAnonymous] = useState(false);
  const { users, withPasswords, options, fields } = useUserFields('--user');
  const limits = useLimitFields(LIMITS);
  const run = async (): Promise<string> => {
    onGenerated(
      await post('namespaces/create', {
        name,
        users,
        withPasswords,
        adopt,
        allowAnonymous,
        limits: limits.changes,
      }),
    );
    return `Created ${name}.`;
  };
  return (
    <ActionForm
      submit="Create namespace"
      run={run}
      command={[
        'namespace',
        'create',
        name || 'NAME',
        ...options,
        ...limitOptions(limits.changes),
        ...(adopt ? ['--adopt'] : []),
        ...(allowAnonymous ? ['--allow-anonymous'] : []),
      ]}
    >
      <TextField
        label="Name"
        placeholder="Lowercase letters, digits and hyphens"
        value={name}
        onChange={setName}
        required
      />
      {fields}
      {limits.fields}
      <Checkbox
        label={`Adopt existing resources that start with “${name || 'NAME'}.”`}
        value={adopt}
        onChange={setAdopt}
      />
      <Checkbox
        label="Allow anonymous access on listeners without authentication"
        value={allowAnonymous}
        onChange={setAllowAnonymous}
      />
    </ActionForm>
  );
}

export function ChangeForm({ namespace }: { namespace: Namespace }) {
  const { name } = namespace;
  const limits = useLimitFields(LIMITS, namespace.limits);
  const topics = useDefaultsField('Defaults for new topics', '--topic-default', namespace.topicDefaults);
  const groups = useDefaultsField('Defaults for groups', '--group-default', namespace.groupDefaults);
  const options = [...limitOptions(limits.changes), ...topics.options, ...groups.options];
  return (
    <ActionForm
      submit="Save"
      isReady={options.length > 0 && topics.isValid && groups.isValid}
      command={['namespace', 'alter', name, ...options]}
      run={() =>
        post('namespaces/change', {
          name,
          limits: limits.changes,
          topicDefaults: topics.changes,
          groupDefaults: groups.changes,
        }).then(() => `Changed ${name}.`)
      }
    >
      <p>
        It uses {counted(namespace.partitionCount, 'partition')} and {formatBytes(namespace.storageBytes)}. A
        lower limit deletes nothing, but writes fail above the storage limit.
      </p>
      {limits.fields}
      <div class="field-pairs">
        {topics.field}
        {groups.field}
      </div>
    </ActionForm>
  );
}

export function AddUsersForm({ name, onGenerated }: { name: string; onGenerated: OnGenerated }) {
  const { users, withPasswords, options, fields } = useUserFields('--add-user');
  const run = async (): Promise<string> => {
    onGenerated(await post('namespaces/change', { name, addUsers: users, withPasswords }));
    return `Added ${counted(users.length, 'user')}.`;
  };
  return (
    <ActionForm
      submit="Add users"
      isReady={users.length > 0}
      command={['namespace', 'alter', name, ...options]}
      run={run}
    >
      {fields}
    </ActionForm>
  );
}
