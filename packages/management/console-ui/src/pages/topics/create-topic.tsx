// The dialog that creates a topic. The cluster validates the input and fills in its defaults before the user
// confirms.

import { useState } from 'preact/hooks';
import { post, useQuery } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { ErrorNotice } from '../../components/feedback.tsx';
import { TextField } from '../../components/form.tsx';
import { counted } from '../../format.ts';
import { href } from '../../router.ts';
import { useUser } from '../../session.ts';
import { useIsTyping } from '../../typing-pause.ts';

export const CreateTopic = () => (
  <Action label="Create topic" title="Create a topic" variant="primary">
    <CreateForm />
  </Action>
);

const numberOf = (text: string): number | undefined => (text === '' ? undefined : Number(text));
const option = (flag: string, value: string): string[] => (value === '' ? [] : [flag, value]);

function CreateForm() {
  const { namespace } = useUser();
  const prefix = namespace === undefined ? '' : `${namespace}.`;
  const [name, setName] = useState(prefix);
  const [partitions, setPartitions] = useState('');
  const [replicas, setReplicas] = useState('');
  const [lines, setLines] = useState('');
  const settings = lines
    .split('\n')
    .map((line) => line.trim().replace(/\s*=\s*/, '='))
    .filter((line) => line !== '');
  const topic = { name, partitions: numberOf(partitions), replicationFactor: numberOf(replicas), settings };
  const isWaiting = useIsTyping(JSON.stringify(topic)) || prefix.startsWith(name);
  const { data, error } = useQuery('topic/create/preview', isWaiting ? undefined : topic, Infinity);
  const create = async (): Promise<string> => {
    await post('topic/create', topic);
    location.assign(href('topic', { name }));
    return `Created ${name}.`;
  };
  return (
    <ActionForm
      submit="Create topic"
      run={create}
      command={[
        'topic',
        'create',
        name || 'NAME',
        ...option('--partitions', partitions),
        ...option('--replicas', replicas),
        ...settings.flatMap((each) => option('-c', each)),
      ]}
    >
      <TextField label="Name" value={name} onChange={setName} required />
      <TextField
        label="Partitions"
        type="number"
        placeholder="Cluster default"
        value={partitions}
        onChange={setPartitions}
        hint="You can add partitions later, but not remove them."
      />
      <TextField
        label="Replicas"
        type="number"
        placeholder="Cluster default"
        value={replicas}
        onChange={setReplicas}
      />
      <TextField
        label="Settings"
        rows={3}
        value={lines}
        onChange={setLines}
        hint="Optional. One per line, such as retention.ms=30d or cleanup.policy=compact."
      />
      {error ? (
        <ErrorNotice title="This topic cannot be created" error={error} />
      ) : (
        <p>
          {data
            ? `The topic gets ${counted(data.partitionCount, 'partition')} with ${counted(data.replicationFactor, 'replica')} each.`
            : '\u00A0'}
        </p>
      )}
    </ActionForm>
  );
}
