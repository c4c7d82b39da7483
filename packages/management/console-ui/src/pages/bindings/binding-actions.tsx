// The dialogs that add and remove a binding. The first and the last binding of a group change much more than
// the others.

import { useState } from 'preact/hooks';
import { post, useQuery, type Input } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { ErrorNotice, Notice } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { useIsTyping } from '../../typing-pause.ts';

type Binding = Input<'bindings/add'>;

export interface BindingScope {
  groupId?: string | undefined;
  topic?: string | undefined;
}

export const KINDS = {
  pattern: {
    title: 'Pattern',
    hint: 'For routing keys, such as order.*.paid. * is one word, and # is any number of words.',
  },
  key: { title: 'Routing key', hint: 'Matches exactly this routing key.' },
  selector: { title: 'Selector', hint: "A condition on the headers, such as region = 'eu'." },
  fanout: { title: 'Fanout', hint: 'Matches all records.' },
};

const commandOf = (verb: string, { groupId, topic, kind, expression }: Binding) => [
  'group',
  verb,
  groupId,
  topic,
  `--${kind}`,
  ...(kind === 'fanout' ? [] : [expression]),
];

export const AddBinding = (scope: BindingScope) => (
  <Action label="Add binding" title="Add a binding">
    <AddForm {...scope} />
  </Action>
);

async function add(binding: Binding): Promise<string> {
  const { isChanged } = await post('bindings/add', binding);
  return isChanged ? 'Added the binding.' : 'The binding already exists.';
}

function AddForm(scope: BindingScope) {
  const [groupId, setGroupId] = useState(scope.groupId ?? '');
  const [topic, setTopic] = useState(scope.topic ?? '');
  const [kind, setKind] = useState<Binding['kind']>('pattern');
  const [expression, setExpression] = useState('');
  const isNamed = !useIsTyping(`${topic} ${groupId}`) && groupId !== '' && topic !== '';
  const existing = useQuery('bindings', isNamed ? { groupId, topic, pageSize: 1 } : undefined, Infinity);
  const binding = { groupId, topic, kind, expression: kind === 'fanout' ? '' : expression };
  const { title, hint } = KINDS[kind];
  return (
    <ActionForm
      submit="Add binding"
      isReady={existing.data !== undefined}
      command={commandOf('bind', { ...binding, groupId: groupId || 'GROUP', topic: topic || 'TOPIC' })}
      run={() => add(binding)}
    >
      <TextField
        label="Group or queue"
        value={groupId}
        onChange={setGroupId}
        disabled={scope.groupId !== undefined}
        required
      />
      <TextField
        label="Topic"
        value={topic}
        onChange={setTopic}
        disabled={scope.topic !== undefined}
        required
      />
      <SelectField
        label="Type"
        value={kind}
        onChange={setKind}
        hint={kind === 'fanout' && hint}
        options={Object.entries(KINDS).map(([value, each]) => [value as Binding['kind'], each.title])}
      />
      {kind !== 'fanout' && (
        <TextField label={title} hint={hint} value={expression} onChange={setExpression} required />
      )}
      <p>The binding applies to records that are written from now on.</p>
      {existing.error && <ErrorNotice error={existing.error} />}
      {existing.data?.total === 0 && kind !== 'fanout' && (
        <Notice tone="warning" title={`This is the first binding of ${groupId} to ${topic}`}>
          <p>If the group already reads the topic, it stops getting the records that do not match.</p>
        </Notice>
      )}
    </ActionForm>
  );
}

export function RemoveBinding({ binding, isLast }: { binding: Binding; isLast: boolean }) {
  const { groupId, topic, kind, expression } = binding;
  return (
    <Action label="Remove" title="Remove this binding?" variant="small">
      <ActionForm
        submit="Remove binding"
        isDestructive
        command={commandOf('unbind', binding)}
        run={() => post('bindings/remove', binding).then(() => 'Removed the binding.')}
      >
        <Facts
          items={{
            'Group or queue': groupId,
            Topic: topic,
            [KINDS[kind].title]: kind === 'fanout' ? 'All records' : <code>{expression}</code>,
          }}
        />
        <p>Records that have matched before are still delivered.</p>
        {isLast && (
          <Notice tone="warning" title={`This is the last binding of ${groupId} to ${topic}`}>
            <p>
              The group gets no new records of the topic afterwards. To get all of them, add a fanout binding
              first.
            </p>
          </Notice>
        )}
      </ActionForm>
    </Action>
  );
}
