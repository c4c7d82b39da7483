// Sends a new record, or a changed copy of an old one.

import { useState } from 'preact/hooks';
import { post, useQuery, type Input, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { TextField } from '../../components/form.tsx';
import { base64Of, draftOf, isValid, PayloadField, type Draft } from './payload-field.tsx';

interface Header {
  readonly key: string;
  readonly value: Draft;
}

/** The command reads a longer record from a file. */
const MAX_PIPED_LENGTH = 1_000;
const FILE_NAME = 'record.json';

export const SendRecord = ({ topic, label = 'Send a record' }: { topic: string; label?: string }) => (
  <Action label={label} variant="primary">
    <SendForm initialTopic={topic} initial={{ key: null, value: '', headers: [], omittedHeaders: [] }} />
  </Action>
);

interface CopyProps {
  address: Input<'record/copy'>;
  /** The suggested target. */
  topic: string;
}

export const SendCopy = (props: CopyProps) => (
  <Action label="Send a copy" variant="primary">
    <CopyForm {...props} />
  </Action>
);

function CopyForm({ address, topic }: CopyProps) {
  const copy = useQuery('record/copy', address, Infinity);
  return (
    <div class="stack">
      <Loaded query={copy}>{(initial) => <SendForm initialTopic={topic} initial={initial} />}</Loaded>
      {!copy.data && copy.error && (
        <div class="row end">
          <button type="button" onClick={(event) => event.currentTarget.closest('dialog')!.close()}>
            Cancel
          </button>
        </div>
      )}
    </div>
  );
}

/** In the format of `tidemark produce -i json`. */
const member = (name: string, draft: Draft) => {
  if (draft.format === 'null') return { [name]: null };
  return draft.format === 'text' ? { [name]: draft.text } : { [`${name}Base64`]: base64Of(draft) };
};

function SendForm({ initialTopic, initial }: { initialTopic: string; initial: Output<'record/copy'> }) {
  const [topic, setTopic] = useState(initialTopic);
  const [partitionText, setPartitionText] = useState('');
  const [key, setKey] = useState(() => draftOf(initial.key));
  const [value, setValue] = useState(() => draftOf(initial.value));
  const [headers, setHeaders] = useState<readonly Header[]>(() =>
    initial.headers.map((each) => ({ ...each, value: draftOf(each.value) })),
  );
  const partition = partitionText === '' ? undefined : Number(partitionText);
  const json = JSON.stringify({
    partition,
    ...member('key', key),
    ...member('value', value),
    ...(headers.length > 0 && {
      headers: headers.map((each) => ({ key: each.key, ...member('value', each.value) })),
    }),
  });
  const isPiped = json.length <= MAX_PIPED_LENGTH;
  const send = async (): Promise<string> => {
    const sent = await post('records/send', {
      topic,
      partition,
      key: base64Of(key),
      value: base64Of(value),
      headers: headers.map((each) => ({ ...each, value: base64Of(each.value) })),
    });
    return `The record is stored as ${sent.topic}:${sent.partition}:${sent.offset}.`;
  };
  return (
    <ActionForm
      submit="Send"
      run={send}
      isReady={[key, value, ...headers.map((each) => each.value)].every(isValid)}
      command={[
        'produce',
        '-i',
        'json',
        ...(isPiped ? [] : ['--file', FILE_NAME]),
        ...(topic.startsWith('-') ? ['--'] : []),
        topic,
      ]}
      stdin={isPiped ? json : undefined}
    >
      <div class="toolbar">
        <div class="grow">
          <TextField label="Topic" required value={topic} onChange={setTopic} />
        </div>
        <div class="short-field">
          <TextField
            label="Partition"
            type="number"
            placeholder="By key"
            value={partitionText}
            onChange={setPartitionText}
          />
        </div>
      </div>
      <PayloadField label="Key" draft={key} onChange={setKey} />
      <PayloadField label="Value" rows={5} draft={value} onChange={setValue} />
      <HeaderFields headers={headers} onChange={setHeaders} />
      {initial.omittedHeaders.length > 0 && (
        <small>Left out, because they apply only to the original: {initial.omittedHeaders.join(', ')}.</small>
      )}
      <p>
        All groups that read this topic can receive the record.
        {value.format === 'null' && ' In a compacted topic, a null value deletes the key.'}
      </p>
      {!isPiped && (
        <div>
          <button type="button" class="small" onClick={() => save(json)}>
            Download {FILE_NAME} for the command
          </button>
        </div>
      )}
    </ActionForm>
  );
}

function HeaderFields({
  headers,
  onChange,
}: {
  headers: readonly Header[];
  onChange: (headers: readonly Header[]) => void;
}) {
  return (
    <>
      {headers.map((header, at) => (
        <div key={at} class="header-fields">
          <TextField
            label={`Header ${at + 1}`}
            value={header.key}
            onChange={(key) => onChange(headers.with(at, { ...header, key }))}
          />
          <PayloadField
            label={`Value of header ${at + 1}`}
            draft={header.value}
            onChange={(value) => onChange(headers.with(at, { ...header, value }))}
          />
          <button
            type="button"
            aria-label={`Remove header ${at + 1}`}
            onClick={() => onChange(headers.toSpliced(at, 1))}
          >
            ×
          </button>
        </div>
      ))}
      <div>
        <button
          type="button"
          class="small"
          onClick={() => onChange([...headers, { key: '', value: draftOf('') }])}
        >
          Add a header
        </button>
      </div>
    </>
  );
}

function save(json: string): void {
  const url = URL.createObjectURL(new Blob([json]));
  Object.assign(document.createElement('a'), { href: url, download: FILE_NAME }).click();
  URL.revokeObjectURL(url);
}
