// A list of records, each with a link to its page.

import type { ComponentChildren } from 'preact';
import type { Output } from '../../api.ts';
import { Badge } from '../../components/feedback.tsx';
import { PayloadLine } from '../../components/payload.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { Time } from '../../components/values.tsx';
import { formatBytes } from '../../format.ts';
import { inspectPayload, toHex } from '../../payload-text.ts';
import { href, parameter } from '../../router.ts';

type Row = Output<'records'>['records'][number];

const columnsFor = (showsTopic: boolean): readonly Column<Row>[] => [
  {
    title: showsTopic ? 'Record' : 'Partition:offset',
    cell: ({ topic, partition, offset, visibility }) => (
      <div class="row record-id">
        <a
          href={href('record', {
            topic,
            partition,
            offset,
            keyFormat: parameter('keyFormat'),
            valueFormat: parameter('valueFormat'),
          })}
        >
          {showsTopic && `${topic}:`}
          {partition}:{offset}
        </a>
        {visibility === 'aborted' && <Badge tone="bad">aborted</Badge>}
        {visibility === 'unstable' && <Badge tone="warning">pending</Badge>}
      </div>
    ),
  },
  { title: 'Time', cell: ({ timestampMs }) => <Time ms={timestampMs} isExact /> },
  { title: 'Key', cell: (row) => <Part row={row} part="key" /> },
  {
    title: 'Value and headers',
    cell: (row) => (
      <>
        <Part row={row} part="value" />
        {row.content.headerCount > 0 && (
          <small>
            <span class="payload-line">
              <code>{headerText(row)}</code>
            </span>
          </small>
        )}
      </>
    ),
  },
  { title: 'Size', kind: 'number', cell: ({ content }) => formatBytes(content.value?.sizeBytes) },
];

export function RecordTable({
  rows,
  showsTopic = false,
  empty,
}: {
  rows: readonly Row[];
  showsTopic?: boolean;
  empty: ComponentChildren;
}) {
  return (
    <>
      {rows.some(({ visibility }) => visibility === 'unstable') && (
        <p class="muted">
          Pending records are in or after an <a href={href('transactions')}>open transaction</a>. Consumers
          with <code>read_committed</code> wait for it to end.
        </p>
      )}
      <Table
        label="Records"
        rows={rows}
        columns={columnsFor(showsTopic)}
        rowKey={({ topic, partition, offset }) => `${topic}:${partition}:${offset}`}
        empty={empty}
      />
    </>
  );
}

function Part({ row, part }: { row: Row; part: 'key' | 'value' }) {
  const decoded = row.decoded?.[part];
  if (decoded && 'json' in decoded)
    return (
      <span class="payload-line">
        <code>{decoded.json}</code>
      </span>
    );
  return (
    <>
      <PayloadLine payload={row.content[part]} />
      {decoded && <small class="row-error">{decoded.failure}</small>}
    </>
  );
}

function headerText({ content: { headers, headerCount } }: Row): string {
  const shown = headers.map(({ key, value }) => {
    if (value === null) return key;
    const { text, bytes } = inspectPayload(value);
    return `${key}=${text ?? toHex(bytes)}`;
  });
  return [...shown, ...(headerCount > headers.length ? ['…'] : [])].join(' · ');
}
