// Shows and changes the options of a queue. Only edited fields are sent, so a concurrent change of another
// option stays.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { Facts, Section } from '../../components/layout.tsx';
import { Settings } from '../../components/settings.tsx';
import { queueFields } from '../../generated/queue-fields.ts';

type Options = Output<'queue'>['options'];

export function QueueOptions({ name }: { name: string }) {
  const query = useQuery('queue', { name });
  return (
    <Section title="Options" actions={<EditOptions name={name} label="Change the options" />}>
      <Loaded query={query}>
        {({ options }) => (
          <Facts
            items={Object.fromEntries(queueFields.map(({ option, label }) => [label, options[option]]))}
          />
        )}
      </Loaded>
      <details>
        <summary>Advanced: the settings of its share group, which store these options</summary>
        <Settings type="group" name={name} />
      </details>
    </Section>
  );
}

export const EditOptions = ({ name, label }: { name: string; label: string }) => (
  <Action label={label} title={`Change the options of ${name}`}>
    <OptionsForm name={name} />
  </Action>
);

function OptionsForm({ name }: { name: string }) {
  const query = useQuery('queue', { name }, Infinity);
  const [edits, setEdits] = useState<Partial<Options>>({});
  const changes = queueFields.flatMap(({ option }) => {
    const value = edits[option]?.trim();
    return value === undefined || value === query.data?.options[option] ? [] : [[option, value] as const];
  });
  const flags = changes.flatMap(([option, value]) => [
    `--${option.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`,
    value,
  ]);
  return (
    <ActionForm
      submit="Save"
      isReady={changes.length > 0}
      command={['queue', 'alter', name, ...flags]}
      run={() =>
        post('queue/alter', { name, options: Object.fromEntries(changes) }).then(
          () => `The options of ${name} were changed.`,
        )
      }
    >
      <Loaded query={query}>
        {({ options }) =>
          queueFields.map((each) => {
            const { option, label, hint } = each;
            const field = {
              label,
              hint,
              value: edits[option] ?? options[option],
              onChange: (value: string) => setEdits((others) => ({ ...others, [option]: value })),
            };
            return 'choices' in each ? (
              <SelectField key={option} {...field} options={each.choices} />
            ) : (
              <TextField key={option} {...field} required />
            );
          })
        }
      </Loaded>
      <p>
        A change stays until code with another value is deployed, or a manifest with that option is applied.
      </p>
    </ActionForm>
  );
}
