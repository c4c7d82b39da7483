// The transactional IDs, beginning with the oldest open transaction.

import { useQuery, type Output } from '../../api.ts';
import { Badge, Empty, ErrorNotice, Loaded, type Tone } from '../../components/feedback.tsx';
import { Page } from '../../components/layout.tsx';
import { MissingRows } from '../../components/missing-rows.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { Time } from '../../components/values.tsx';
import { formatDuration } from '../../format.ts';
import { TransactionActions } from './transaction-actions.tsx';
import { TransactionPartitions, type Transaction } from './transaction-partitions.tsx';

type Row = Output<'transactions'>['rows'][number];

const STATES: Readonly<Record<string, readonly [text: string, tone: Tone]>> = {
  Ongoing: ['open', 'info'],
  Prepared: ['prepared', 'warning'],
  PrepareCommit: ['committing', 'info'],
  PrepareAbort: ['aborting', 'info'],
  CompleteCommit: ['committed', 'good'],
  CompleteAbort: ['aborted', 'neutral'],
  Empty: ['idle', 'neutral'],
};

function State({ state, timeoutMs }: Transaction) {
  const [text, tone] = STATES[state] ?? [state, 'neutral'];
  return (
    <>
      <Badge tone={tone}>{text}</Badge>
      {state === 'Ongoing' && <small>times out after {formatDuration(timeoutMs)}</small>}
      {state === 'Prepared' && <small>waits for its application</small>}
    </>
  );
}

const columns: readonly Column<Row>[] = [
  {
    title: 'Transactional ID',
    cell: ({ transactionalId, details }) => (
      <>
        <strong>{transactionalId}</strong>
        {details && <small>producer {details.producerId}</small>}
      </>
    ),
  },
  { title: 'State', cell: ({ details }) => details && <State {...details} /> },
  { title: 'Started', cell: ({ details }) => <Time ms={details?.startTimestampMs} /> },
  {
    title: 'Partitions',
    cell: ({ details }) => details && <TransactionPartitions transaction={details} max={3} />,
  },
  {
    title: 'Actions',
    kind: 'actions',
    cell: ({ transactionalId, details }) =>
      details && <TransactionActions transactionalId={transactionalId} transaction={details} />,
  },
];

export const TransactionsPage = () => (
  <Page
    title="Transactions"
    description="Until a transaction ends, consumers with read_committed wait at its first record."
    actions={<ListFilter label="Filter by transactional ID" />}
  >
    <Loaded query={useQuery('transactions', paging())}>
      {(data) => (
        <>
          <MissingRows what="transactions" brokers={data.incomplete} />
          {data.blockedError && (
            <ErrorNotice title="The numbers of blocked records are missing" error={data.blockedError} />
          )}
          <PagedTable
            label="Transactions"
            data={data}
            columns={columns}
            rowKey={({ transactionalId }) => transactionalId}
            errorOf={({ error }) => error}
            empty={
              data.incomplete.length === 0 && (
                <Empty title="No transactions">
                  <p>
                    Producers with a <code>transactional.id</code> appear here if you may describe it.
                  </p>
                </Empty>
              )
            }
          />
        </>
      )}
    </Loaded>
  </Page>
);
