// The nodes that replicate the metadata log.

import { useQuery, type Output } from '../../api.ts';
import { Badge, Empty, ErrorNotice, Loaded } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { formatCount, formatDuration, UNKNOWN } from '../../format.ts';

type Description = Output<'cluster/quorum'>;
type Member = Description['voters'][number] & { readonly role: 'leader' | 'voter' | 'observer' };

const columnsOf = ({ timeoutMs }: Description): readonly Column<Member>[] => [
  {
    title: 'Node',
    cell: ({ nodeId, lastContactMs }) => (
      <>
        <strong>Node {nodeId}</strong> {lastContactMs > timeoutMs && <Badge tone="bad">no response</Badge>}
      </>
    ),
  },
  { title: 'Role', cell: ({ role }) => <Badge tone={role === 'leader' ? 'info' : 'neutral'}>{role}</Badge> },
  { title: 'Offsets behind', kind: 'number', cell: ({ lag }) => formatCount(lag) },
  {
    title: 'Last contact',
    kind: 'number',
    cell: ({ role, lastContactMs }) =>
      role === 'leader' || lastContactMs < 0 ? UNKNOWN : `${formatDuration(lastContactMs)} ago`,
  },
];

export function Quorum() {
  const quorum = useQuery('cluster/quorum', {});
  const { data } = quorum;
  return (
    <Section
      title="Controller quorum"
      actions={
        data && (
          <span class="muted">
            Term {data.term} · commit offset {data.commitOffset}
          </span>
        )
      }
    >
      {data?.stale && (
        <ErrorNotice
          title={`No leader responds. This is the view of node ${data.nodeId}`}
          error={data.stale}
        />
      )}
      <Loaded query={quorum}>
        {(description) => (
          <Table
            label="Controller quorum"
            rows={membersOf(description)}
            columns={columnsOf(description)}
            rowKey={({ nodeId, directoryId }) => `${nodeId} ${directoryId}`}
            empty={<Empty title="The voters are not known yet" />}
          />
        )}
      </Loaded>
    </Section>
  );
}

const membersOf = ({ voters, observers, leaderId }: Description): Member[] => [
  ...voters.map((each): Member => ({ ...each, role: each.nodeId === leaderId ? 'leader' : 'voter' })),
  ...observers.map((each): Member => ({ ...each, role: 'observer' })),
];
