// The form that selects which records of a topic are shown. It only changes the address.

import { useLayoutEffect, useState } from 'preact/hooks';
import { useQuery, type Input } from '../../api.ts';
import { SelectField, TextField } from '../../components/form.tsx';
import { formatTime } from '../../format.ts';
import { hrefWith, parameter } from '../../router.ts';

const STARTS = [
  ['newest', 'Newest'],
  ['oldest', 'Oldest'],
  ['offset', 'Offset'],
  ['time', 'Time'],
] as const;
const SEARCHES = [
  ['text', 'Text'],
  ['key', 'Key'],
  ['jobId', 'Job ID'],
  ['selector', 'Selector'],
] as const;
const PLACEHOLDERS = {
  text: 'In key, value or headers; case-sensitive',
  key: 'The whole key',
  jobId: 'The whole job ID',
  selector: "On headers: region = 'EU' AND amount > 100",
};

/** The changes to the address that lead to the newest records. */
export const NEWEST = { offset: undefined, time: undefined, cursor: undefined, direction: undefined };

const searchKind = () => SEARCHES.find(([kind]) => kind === parameter('by'))?.[0] ?? 'text';
const numberParameter = (name: string): number | undefined =>
  parameter(name) === undefined ? undefined : Number(parameter(name));

/** The request for the current address. The server validates it. */
export function browseInput(topic: string): Input<'records'> {
  const [offset, timestampMs] = [parameter('offset'), numberParameter('time')];
  return {
    topic,
    offset,
    timestampMs,
    partition: numberParameter('partition'),
    direction: parameter('direction') ?? ((offset ?? timestampMs) === undefined ? 'older' : 'newer'),
    cursor: parameter('cursor'),
    keyFormat: parameter('keyFormat'),
    valueFormat: parameter('valueFormat'),
    [searchKind()]: parameter('q'),
  } as Input<'records'>;
}

function currentFields() {
  const [offset = '', timestampMs] = [parameter('offset'), numberParameter('time')];
  const byOffset = offset === '' ? 'newest' : offset === '0' ? 'oldest' : 'offset';
  return {
    partition: parameter('partition') ?? '',
    start: timestampMs === undefined ? byOffset : 'time',
    offset,
    time: formatTime(timestampMs ?? Date.now() - 3_600_000)
      .slice(0, 16)
      .replace(' ', 'T'),
    by: searchKind(),
    q: parameter('q') ?? '',
  };
}

/** `onReload` is called if the form is submitted without a change. */
export function BrowseControls({ onReload }: { onReload: () => void }) {
  const [fields, setFields] = useState(currentFields);
  useLayoutEffect(
    () => setFields(currentFields()),
    [hrefWith({ keyFormat: undefined, valueFormat: undefined })],
  );
  const bound = (name: keyof typeof fields) => ({
    value: fields[name],
    onChange: (value: string) => setFields((before) => ({ ...before, [name]: value })),
  });
  const { partition, start, offset, time, by, q } = fields;
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const next = hrefWith({
      ...NEWEST,
      ...(start === 'oldest' && { offset: 0 }),
      ...(start === 'offset' && { offset: offset.trim() }),
      ...(start === 'time' && { time: new Date(time).getTime() }),
      partition: partition || undefined,
      by: q === '' ? undefined : by,
      q: q || undefined,
    });
    if (next === hrefWith({})) onReload();
    else location.assign(next);
  };
  return (
    <form class="toolbar" onSubmit={onSubmit}>
      <div class="short-field">
        <TextField label="Partition" type="number" placeholder="All" {...bound('partition')} />
      </div>
      <SelectField label="Start at" options={STARTS} {...bound('start')} />
      {start === 'offset' && (
        <div class="short-field">
          <TextField label="Offset" required {...bound('offset')} />
        </div>
      )}
      {start === 'time' && <TextField label="Local time" type="datetime-local" required {...bound('time')} />}
      <SelectField label="Search by" options={SEARCHES} {...bound('by')} />
      <div class="grow">
        <TextField label="Search for" type="search" placeholder={PLACEHOLDERS[by]} {...bound('q')} />
      </div>
      <button>Show</button>
      <FormatFields />
    </form>
  );
}

function FormatFields() {
  const formats = useQuery('records/formats', {}, Infinity).data?.formats ?? [];
  if (formats.length === 0) return null;
  return Object.entries({ keyFormat: 'Key decoder', valueFormat: 'Value decoder' }).map(([name, label]) => (
    <SelectField
      key={name}
      label={label}
      options={['', ...formats].map((each) => [each, each || 'None'] as const)}
      value={parameter(name) ?? ''}
      onChange={(format) => location.replace(hrefWith({ [name]: format || undefined }))}
    />
  ));
}
