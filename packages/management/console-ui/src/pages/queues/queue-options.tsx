// Shows and changes the options of a queue. Only edited fields are sent, so a concurrent change of another
// option stays.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { Facts, Section } from '../../components/layout.tsx';
import { Settings } from '../../components/settings.tsx';

type Options = Output<'queue'>['options'];

const FIELDS: Readonly<Record<keyof Options, readonly [label: string, hint?: string]>> = {
  attempts: ['Attempts'],
  backoff: ['Backoff', 'A first delay that doubles, or a list such as 10s,1m,1h.'],
  jitter: ['Jitter', 'From 0 to 1. Shortens each backoff by a random part.'],
  rateLimit: ['Rate limit', 'For example 100/1s, or none.'],
  maxActive: ['Maximum active jobs', 'Over all workers. A number, or none.'],
  maxJobs: ['Maximum backlog in jobs', 'A number, or none.'],
  maxBytes: ['Maximum backlog in bytes', 'For example 64MiB, or none.'],
  overflow: ['When the backlog is full'],
  deduplicationWindow: ['Deduplication window'],
  keepFinished: ['Keep finished jobs for', 'For example 1d.'],
  keepFinishedBytes: ['Keep finished jobs up to', 'For example 256MiB.'],
};
const NAMES = Object.keys(FIELDS) as (keyof Options)[];

const OVERFLOW_POLICIES = [
  ['reject', 'Reject new jobs'],
  ['dead-letter', 'Make the oldest jobs dead'],
] as const;

export function QueueOptions({ name }: { name: string }) {
  const query = useQuery('queue', { name });
  return (
    <Section title="Options" actions={<EditOptions name={name} label="Change the options" />}>
      <Loaded query={query}>
        {({ options }) => (
          <Facts items={Object.fromEntries(NAMES.map((option) => [FIELDS[option][0], options[option]]))} />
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
  const changes = NAMES.flatMap((option) => {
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
          NAMES.map((option) => {
            const [label, hint] = FIELDS[option];
            const field = {
              label,
              hint,
              value: edits[option] ?? options[option],
              onChange: (value: string) => setEdits((others) => ({ ...others, [option]: value })),
            };
            return option === 'overflow' ? (
              <SelectField key={option} {...field} options={OVERFLOW_POLICIES} />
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
