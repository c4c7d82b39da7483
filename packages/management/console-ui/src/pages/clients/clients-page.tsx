// The connections of clients to all brokers.

import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Badge, Empty, ErrorNotice, Loaded } from '../../components/feedback.tsx';
import { Facts, Page } from '../../components/layout.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { GroupLink, Time, TopicLink } from '../../components/values.tsx';
import { formatBytes } from '../../format.ts';

type Connection = Output<'clients'>['rows'][number];

const columns: readonly Column<Connection>[] = [
  {
    title: 'Client',
    cell: ({ clientId, host, port }) => (
      <>
        {clientId || 'unnamed'}
        <small>
          {host}:{port}
        </small>
      </>
    ),
  },
  { title: 'User', cell: ({ principal }) => principal.replace(/^User:/, '') },
  {
    title: 'Software',
    cell: ({ softwareName, softwareVersion, protocol }) => (
      <>
        {softwareName} {softwareVersion} <Badge>{protocol}</Badge>
      </>
    ),
  },
  { title: 'Writes', cell: (row) => traffic(row, 'writtenBytes') },
  { title: 'Reads', cell: (row) => traffic(row, 'readBytes') },
  {
    title: 'Groups',
    cell: ({ groupIds }) =>
      groupIds.map((name) => (
        <div key={name}>
          <GroupLink name={name} />
        </div>
      )),
  },
  { title: 'Broker', kind: 'number', cell: ({ brokerId }) => brokerId },
  { title: 'Connected', kind: 'number', cell: ({ connectTimestampMs }) => <Time ms={connectTimestampMs} /> },
  { title: 'Actions', kind: 'actions', cell: (row) => <CloseConnection connection={row} /> },
];

export function ClientsPage() {
  const clients = useQuery('clients', paging());
  return (
    <Page
      title="Clients"
      description="Open connections, over gRPC and the Kafka protocol."
      actions={<ListFilter label="Filter by client, user or topic" />}
    >
      <Loaded query={clients}>
        {(data) => (
          <>
            {data.unreachable.map(({ brokerId, error }) => (
              <ErrorNotice
                key={brokerId}
                title={`The clients of broker ${brokerId} are missing`}
                error={error}
              />
            ))}
            <PagedTable
              label="Clients"
              data={data}
              columns={columns}
              rowKey={({ id }) => id}
              empty={
                data.unreachable.length === 0 && (
                  <Empty title="No client is connected">
                    <p>Producers, consumers and workers appear here while they run.</p>
                  </Empty>
                )
              }
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function traffic({ topics }: Connection, direction: 'writtenBytes' | 'readBytes') {
  return topics
    .filter((each) => each[direction] > 0)
    .map(({ topic, [direction]: bytes }) => (
      <div key={topic}>
        {topic === '' ? 'other topics' : <TopicLink name={topic} />}
        <small>{formatBytes(bytes)}</small>
      </div>
    ));
}

function CloseConnection({
  connection: { id, clientId, principal, host, port },
}: {
  connection: Connection;
}) {
  return (
    <Action label="Close" title="Close this connection?" variant="small">
      <ActionForm
        submit="Close connection"
        isDestructive
        command={['connection', 'close', id]}
        run={() => post('clients/close', { id }).then(() => 'The connection is closed.')}
      >
        <Facts items={{ Client: clientId || undefined, User: principal, Address: `${host}:${port}` }} />
        <p>Its pending requests fail. Most clients connect again and repeat them.</p>
      </ActionForm>
    </Action>
  );
}
