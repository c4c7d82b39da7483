// The producer, transaction and replicas of a record, and its state in each group. It queries all groups, so
// it does not refresh by itself.

import { useQuery, type Input, type Output } from '../../api.ts';
import { Badge, Empty, ErrorNotice, Loaded, type Tone } from '../../components/feedback.tsx';
import { PagedTable, paging, type Column } from '../../components/table.tsx';
import { GroupLink, QueueLink, recordHref, Time } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { href } from '../../router.ts';

type Path = Output<'record/path'>;
type Delivery = Path['groups']['rows'][number];

const STATES: Readonly<Record<Delivery['state'], readonly [Tone, string]>> = {
  'not-started': ['neutral', 'not started'],
  waiting: ['neutral', 'waiting'],
  blocked: ['warning', 'blocked'],
  held: ['info', 'held'],
  postponed: ['neutral', 'postponed'],
  retrying: ['warning', 'retrying'],
  done: ['good', 'done'],
  dead: ['bad', 'dead'],
  filtered: ['neutral', 'filtered out'],
};

const OUTCOMES = {
  open: ['warning', 'Consumers with read_committed wait for it to end.'],
  ended: ['warning', 'An earlier open transaction hides its outcome.'],
  committed: ['good', ''],
  aborted: ['bad', 'Consumers with read_committed skip this record.'],
} as const;

const columnsFor = (isAborted: boolean): readonly Column<Delivery>[] => [
  {
    title: 'Group',
    cell: ({ groupId, isQueue }) => (isQueue ? <QueueLink name={groupId} /> : <GroupLink name={groupId} />),
  },
  {
    title: 'State',
    cell: ({ state }) =>
      isAborted && state === 'done' ? (
        <Badge>passed</Badge>
      ) : (
        <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>
      ),
  },
  {
    title: 'Details',
    cell: (delivery) => (
      <>
        {details(delivery)}
        {delivery.lastError && <small>Last error: {delivery.lastError}</small>}
      </>
    ),
  },
];

export function RecordPath({ address }: { address: Input<'record'> }) {
  return (
    <Loaded query={useQuery('record/path', { ...address, ...paging() }, Infinity)}>
      {(path) => (
        <>
          <Origin {...path} />
          {path.gaps.map(({ missing, error }) => (
            <ErrorNotice key={missing} title={`The path lacks ${missing}`} error={error} />
          ))}
          <PagedTable
            label="Groups"
            data={path.groups}
            columns={columnsFor(path.transaction?.outcome === 'aborted')}
            rowKey={({ groupId }) => groupId}
            errorOf={({ error }) => error}
            empty={path.gaps.length === 0 && <Empty title="No group reads this partition" />}
          />
        </>
      )}
    </Loaded>
  );
}

function Origin({ producer, transaction, replicas, leaderEpoch }: Path) {
  const id = transaction?.transactionalId;
  return (
    <ol class="record-steps">
      <li class="card">
        <small>Producer</small>
        <strong>{producer ? `ID ${producer.producerId}` : 'No ID'}</strong>
        <small>
          {producer
            ? `Epoch ${producer.producerEpoch}, sequence ${producer.sequence}`
            : 'It is not idempotent.'}
        </small>
      </li>
      {transaction && (
        <li class="card">
          <small>Transaction</small>
          <Badge tone={OUTCOMES[transaction.outcome][0]}>{transaction.outcome}</Badge>{' '}
          {id !== undefined && <a href={href('transactions', { filter: id })}>{id}</a>}
          <small>{OUTCOMES[transaction.outcome][1]}</small>
        </li>
      )}
      <li class="card">
        <small>Stored on</small>
        <div class="row">
          {replicas.length === 0 && <strong>All in-sync replicas</strong>}
          {replicas
            .toSorted((one, other) => one.brokerId - other.brokerId)
            .map(({ brokerId, hasRecord }) => (
              <Badge key={brokerId} tone={hasRecord ? 'good' : 'warning'}>
                broker {brokerId}
                {!hasRecord && ': not yet'}
              </Badge>
            ))}
        </div>
        <small>Leader epoch {leaderEpoch}</small>
      </li>
    </ol>
  );
}

function details({
  type,
  state,
  member,
  committedOffset,
  deliveryCount = 0,
  untilTimestampMs,
  deadLetter,
}: Delivery) {
  const until = <Time ms={untilTimestampMs} isExact />;
  const committed =
    committedOffset === undefined ? 'No offset is committed.' : `The committed offset is ${committedOffset}.`;
  switch (state) {
    case 'not-started':
      return 'No worker or consumer has read this partition yet.';
    case 'waiting':
      return type === 'share'
        ? 'Not delivered yet.'
        : `${committed} ${member || 'No member'} reads the partition.`;
    case 'blocked':
      return 'An earlier record with the same key is not finished.';
    case 'held':
      return (
        <>
          Attempt {deliveryCount}, held by {member} until {until}.
        </>
      );
    case 'postponed':
      return <>A worker has postponed it until {until}.</>;
    case 'retrying':
      return (
        <>
          {counted(deliveryCount, 'attempt')} so far. The next one{' '}
          {untilTimestampMs === undefined ? 'waits for a worker' : <>is at {until}</>}.
        </>
      );
    case 'done':
      return type === 'share'
        ? 'The group has finished or skipped it, and has no dead letter for it.'
        : committed;
    case 'dead':
      if (deadLetter === undefined) return 'The group has given up on it. No dead letter was found.';
      return (
        <>
          It became a <a href={recordHref(deadLetter)}>dead letter</a>
          {deadLetter.isOpen === false && ', which has since been resent or discarded'}.
        </>
      );
    case 'filtered':
      return 'It does not match the bindings or the current filter of the group.';
  }
}
