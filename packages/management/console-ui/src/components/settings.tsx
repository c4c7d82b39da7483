// Lists the settings of a topic, group or broker, and changes those of topics and groups. Values stay text,
// so that 64-bit numbers are exact.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../api.ts';
import { formatBytes, formatDuration } from '../format.ts';
import { useIsTyping } from '../typing-pause.ts';
import { Action, ActionForm } from './action.tsx';
import { Badge, Empty, ErrorNotice, Loaded, Notice } from './feedback.tsx';
import { SelectField, TextField } from './form.tsx';
import { Facts } from './layout.tsx';
import { ListFilter, PagedTable, paging, type Column } from './table.tsx';

type Setting = Output<'settings'>['rows'][number];

const REFRESH_MS = 30_000;
/** Brokers read this and all larger values as "no limit". */
const UNLIMITED = 2 ** 52;

const SOURCES: Readonly<Record<string, string>> = {
  'static-broker': 'broker configuration',
  'dynamic-broker': 'broker, at run time',
  'dynamic-topic': 'this topic',
  'dynamic-group': 'this group',
};

const columns: readonly Column<Setting>[] = [
  {
    title: 'Setting',
    cell: ({ name, documentation }) => (
      <>
        <code>{name}</code>
        <small>
          <Documentation text={documentation.split(/(?<=\.) (?=[A-Z`-])/)[0]!} />
        </small>
      </>
    ),
  },
  {
    title: 'Value',
    cell: ({ sensitive, value, unit }) =>
      sensitive ? <span class="muted">hidden</span> : <Value value={value} unit={unit} />,
  },
  {
    title: 'Source',
    cell: ({ source, isOverride }) =>
      isOverride ? (
        <Badge tone="info">{SOURCES[source]}</Badge>
      ) : (
        <span class="muted">{SOURCES[source] ?? source}</span>
      ),
  },
];

export function Settings({ type, name }: { type: 'topic' | 'group' | 'broker'; name: string }) {
  const settings = useQuery('settings', { type, name, ...paging() }, REFRESH_MS);
  const actions: readonly Column<Setting>[] =
    type === 'broker'
      ? []
      : [
          {
            title: 'Actions',
            kind: 'actions',
            cell: (setting) =>
              !setting.readOnly && <SettingActions type={type} name={name} setting={setting} />,
          },
        ];
  return (
    <>
      <ListFilter label="Filter settings" />
      <Loaded query={settings}>
        {(data) => (
          <PagedTable
            label="Settings"
            data={data}
            columns={[...columns, ...actions]}
            rowKey={(row) => row.name}
            empty={<Empty title="No settings" />}
          />
        )}
      </Loaded>
    </>
  );
}

const Documentation = ({ text }: { text: string }) => (
  <>{text.split('`').map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}</>
);

function readable(amount: number, unit: string | undefined): string | undefined {
  if (unit === undefined) return undefined;
  if (amount < 0 || amount >= UNLIMITED) return 'no limit';
  if (unit === 'ms' && amount >= 1_000) return formatDuration(amount);
  return unit === 'bytes' && amount >= 1_024 ? formatBytes(amount) : undefined;
}

function Value({ value, unit }: Pick<Setting, 'value' | 'unit'>) {
  if (value === '') return <span class="muted">empty</span>;
  const note = readable(Number(value), unit);
  return (
    <>
      <code>{value}</code> {note && <span class="muted">({note})</span>}
    </>
  );
}

interface Target {
  type: 'topic' | 'group';
  name: string;
  setting: Setting;
}

function SettingActions(target: Target) {
  const { name, value, isOverride } = target.setting;
  return (
    <>
      {isOverride && (
        <Action label="Reset" title={`Reset ${name}`} variant="small">
          <ChangeForm {...target} initial={undefined} />
        </Action>
      )}
      <Action label="Change" title={`Change ${name}`} variant="small">
        <ChangeForm {...target} initial={value} />
      </Action>
    </>
  );
}

/** Without an `initial` value, it removes the override. */
function ChangeForm({
  type,
  name,
  setting: { name: setting, documentation, unit, choices, validValues },
  initial,
}: Target & { initial: string | undefined }) {
  const [value, setValue] = useState(initial);
  const change = { type, name, setting, value };
  const { data, error } = useQuery('settings/preview', useIsTyping(value) ? undefined : change, Infinity);
  const isReset = value === undefined;
  return (
    <ActionForm
      submit={isReset ? 'Reset setting' : 'Change setting'}
      isReady={data !== undefined}
      confirmName={data?.warning === undefined ? undefined : name}
      command={[type, 'alter', name, ...(isReset ? ['--unset', setting] : ['--set', `${setting}=${value}`])]}
      run={() => post('settings/change', change).then(() => `${isReset ? 'Reset' : 'Changed'} ${setting}.`)}
    >
      <p class="muted">
        <Documentation text={documentation} />
      </p>
      {!isReset &&
        (choices === undefined ? (
          <TextField label="Value" value={value} onChange={setValue} hint={validValues} />
        ) : (
          <SelectField
            label="Value"
            value={value}
            onChange={setValue}
            options={choices.map((each) => [each, each])}
          />
        ))}
      {error ? (
        <ErrorNotice title="This change is not possible" error={error} />
      ) : (
        <Facts
          items={{
            Now: data ? <Value value={data.before} unit={unit} /> : '…',
            Afterwards: data ? <Value value={data.after} unit={unit} /> : '…',
          }}
        />
      )}
      {data?.warning && (
        <Notice tone="bad" title="This change can lose records">
          <p>{data.warning}</p>
        </Notice>
      )}
    </ActionForm>
  );
}
