// The quotas, and the dialogs that change them.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { SelectField, TextField } from '../../components/form.tsx';
import { Facts } from '../../components/layout.tsx';
import { useLimitFields, type Limit } from '../../components/limits.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { formatBytes, UNKNOWN } from '../../format.ts';

type Quota = Output<'quotas'>['rows'][number];
type Target = Omit<Quota, 'values'>;

const PARTS = [
  { field: 'user', flag: 'user', noun: 'user', label: 'User' },
  { field: 'clientId', flag: 'client-id', noun: 'client ID', label: 'Client ID' },
  { field: 'ip', flag: 'ip', noun: 'IP address', label: 'IP address' },
] as const;

const CLIENT_LIMITS: readonly Limit[] = [
  { name: 'producer_byte_rate', label: 'Written per second', isSize: true },
  { name: 'consumer_byte_rate', label: 'Read per second', isSize: true },
  { name: 'request_percentage', label: 'Percent of a core' },
  { name: 'controller_mutation_rate', label: 'Partition changes/s' },
];
const IP_LIMITS: readonly Limit[] = [{ name: 'connection_creation_rate', label: 'Connections/s' }];
const LIMITS = [...CLIENT_LIMITS, ...IP_LIMITS];

const partsOf = (target: Target) =>
  PARTS.flatMap((part) => {
    const name = target[part.field];
    return name === undefined ? [] : [{ ...part, name }];
  });
const targetText = (target: Target): string =>
  partsOf(target)
    .map(({ noun, name }) => (name === '' ? `any other ${noun}` : `${noun} ${name}`))
    .join(' with ');
const valueText = ({ values }: Quota, { name, isSize }: Limit): string | undefined =>
  values[name] === undefined ? undefined : (isSize ? formatBytes : String)(values[name]);

const change = (target: Target, values: Readonly<Record<string, string | null>>, done: string) => ({
  command: [
    'quota',
    'set',
    ...partsOf(target).flatMap(({ flag, name }) =>
      name === '' ? [`--default-${flag}`] : [`--${flag}`, name],
    ),
    ...Object.entries(values).flatMap(([name, value]) =>
      value === null ? ['--unset', name] : ['--set', `${name}=${value}`],
    ),
  ],
  run: () => post('quotas/change', { ...target, values }).then(() => done),
});

const columns: readonly Column<Quota>[] = [
  { title: 'Applies to', cell: targetText },
  ...LIMITS.map((limit): Column<Quota> => ({
    title: limit.label,
    kind: 'number',
    cell: (quota) => valueText(quota, limit) ?? UNKNOWN,
  })),
  { title: 'Actions', kind: 'actions', cell: (quota) => <QuotaActions quota={quota} /> },
];

export const QuotaList = () => (
  <>
    <div class="heading">
      <ListFilter label="Filter by user, client or address" />
      <Action label="Add quota" title="Add a quota" variant="primary">
        <AddForm />
      </Action>
    </div>
    <Loaded query={useQuery('quotas', paging())}>
      {(data) => (
        <PagedTable
          label="Quotas"
          data={data}
          columns={columns}
          rowKey={({ user, clientId, ip }) => JSON.stringify([user, clientId, ip])}
          empty={
            <Empty title="No quotas">
              <p>A quota keeps one client from slowing down the others.</p>
            </Empty>
          }
        />
      )}
    </Loaded>
  </>
);

const QuotaActions = ({ quota }: { quota: Quota }) => (
  <>
    <Action label="Change" title={`Change the quota of ${targetText(quota)}`} variant="small">
      <QuotaForm quota={quota} />
    </Action>
    <Action label="Remove" title={`Remove the quota of ${targetText(quota)}?`} variant="small">
      <ActionForm
        submit="Remove quota"
        isDestructive
        {...change(
          quota,
          Object.fromEntries(Object.keys(quota.values).map((name) => [name, null])),
          'Removed the quota.',
        )}
      >
        <Facts items={Object.fromEntries(LIMITS.map((limit) => [limit.label, valueText(quota, limit)]))} />
        <p>A less specific quota then applies. Without one, these clients have no limit.</p>
      </ActionForm>
    </Action>
  </>
);

function AddForm() {
  const [target, setTarget] = useState<Target>({ user: '' });
  return (
    <QuotaForm quota={{ ...target, values: {} }}>
      <SelectField
        label="Applies to"
        value={Object.keys(target).join()}
        onChange={(fields) => setTarget(Object.fromEntries(fields.split(',').map((field) => [field, ''])))}
        options={[
          ['user', 'A user'],
          ['clientId', 'A client ID'],
          ['user,clientId', 'A client ID of a user'],
          ['ip', 'An IP address'],
        ]}
      />
      {partsOf(target).map(({ field, label, noun, name }) => (
        <TextField
          key={field}
          label={label}
          hint={`If empty, every ${noun} without a quota of its own gets this one.`}
          value={name}
          onChange={(text) => setTarget({ ...target, [field]: text })}
        />
      ))}
    </QuotaForm>
  );
}

function QuotaForm({ quota, children }: { quota: Quota; children?: ComponentChildren }) {
  const { changes, fields } = useLimitFields(
    quota.ip === undefined ? CLIENT_LIMITS : IP_LIMITS,
    quota.values,
  );
  return (
    <ActionForm
      submit="Save quota"
      isReady={Object.keys(changes).length > 0}
      {...change(quota, changes, 'Saved the quota.')}
    >
      {children}
      {fields}
      <p>Each broker applies these limits separately, and throttles clients that exceed them.</p>
    </ActionForm>
  );
}
