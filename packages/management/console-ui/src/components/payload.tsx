// Shows keys, values and headers, always as text. `PayloadLine` is for the cell of a table, `PayloadView` for
// details.

import type { Payload, RecordContent } from '@tidemark/console';
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { counted, formatBytes } from '../format.ts';
import { hexDump, indentJson, inspectPayload, isJson, toHex } from '../payload-text.ts';
import { Badge } from './feedback.tsx';
import { Table } from './table.tsx';

/** Shortened to one line, unless it `wraps`. */
export function PayloadLine({ payload, wraps = false }: { payload: Payload; wraps?: boolean }) {
  if (payload === null || payload.sizeBytes === 0) return <Badge>{payload ? 'empty' : 'null'}</Badge>;
  const { bytes, text, isCut, schemaId } = inspectPayload(payload);
  return (
    <span class={wraps ? 'payload-line wraps' : 'payload-line'}>
      {text === undefined && <Badge>{schemaId === undefined || wraps ? 'hex' : `schema ${schemaId}`}</Badge>}
      <code>
        {text ?? toHex(bytes)}
        {isCut && '…'}
      </code>
    </span>
  );
}

interface PayloadViewProps {
  /** Such as "Value". */
  label: string;
  payload: Payload;
  downloadHref?: string | undefined;
  /** Views besides JSON, Text and Hex, by their name. */
  views?: Readonly<Record<string, () => ComponentChildren>> | undefined;
  /** For a page that keeps the name of the view in its address. */
  selection?: readonly [name: string | undefined, select: (name: string) => void];
}

export function PayloadView({ label, payload, downloadHref, views, selection }: PayloadViewProps) {
  const ownSelection = useState<string | undefined>(undefined);
  const [selected, select] = selection ?? ownSelection;
  const content = useMemo(() => payload && inspectPayload(payload), [payload]);
  if (!content || !payload?.sizeBytes)
    return (
      <div class="card row" role="group" aria-label={label}>
        <strong>{label}</strong>
        <PayloadLine payload={payload} />
      </div>
    );
  const { bytes, text, isCut, schemaId } = content;
  const all = Object.entries({
    ...(text !== undefined && isJson(text, isCut) && { JSON: () => <PayloadText text={indentJson(text)} /> }),
    Text: () => <PayloadText text={text ?? new TextDecoder().decode(bytes)} />,
    Hex: () => (
      <pre class="payload-text hex" tabIndex={0}>
        {hexDump(bytes)}
      </pre>
    ),
    ...views,
  });
  const named = (wanted: string | undefined) => all.find(([name]) => name === wanted);
  const [current, render] = named(selected) ?? (text === undefined ? named('Hex') : all[0])!;
  return (
    <div class="card stack" role="group" aria-label={label}>
      <div class="heading">
        <div class="row">
          <strong>{label}</strong>
          <span class="muted" title={counted(payload.sizeBytes, 'byte')}>
            {formatBytes(payload.sizeBytes)}
          </span>
          {schemaId !== undefined && <Badge>schema {schemaId}</Badge>}
          {isCut && <Badge tone="warning">only the first {formatBytes(bytes.length)}</Badge>}
        </div>
        <div class="row">
          <div class="segments">
            {all.map(([name]) => (
              <button
                key={name}
                type="button"
                class="small"
                aria-pressed={name === current}
                onClick={() => select(name)}
              >
                {name}
              </button>
            ))}
          </div>
          {downloadHref && (
            <a class="button small" href={downloadHref} download>
              Download
            </a>
          )}
        </div>
      </div>
      {render()}
    </div>
  );
}

export const PayloadText = ({ text }: { text: string }) => (
  <pre class="payload-text" tabIndex={0}>
    {text}
  </pre>
);

/** Shows nothing for a record without headers. */
export function HeaderTable({ headers, headerCount }: Pick<RecordContent, 'headers' | 'headerCount'>) {
  return (
    <>
      <Table
        label="Headers"
        rows={[...headers.entries()]}
        rowKey={([at]) => at}
        columns={[
          { title: 'Header', cell: ([, { key }]) => <code>{key}</code> },
          { title: 'Value', cell: ([, { value }]) => <PayloadLine payload={value} wraps /> },
          { title: 'Size', kind: 'number', cell: ([, { value }]) => formatBytes(value?.sizeBytes) },
        ]}
        empty={null}
      />
      {headerCount > headers.length && (
        <p class="muted">Not shown: {counted(headerCount - headers.length, 'more header')}.</p>
      )}
    </>
  );
}
