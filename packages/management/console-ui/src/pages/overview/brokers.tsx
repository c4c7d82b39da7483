// The brokers with their load and disk.

import { useQuery, type Output } from '../../api.ts';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { formatBytes, formatCount, UNKNOWN } from '../../format.ts';

type Broker = Output<'cluster/brokers'>['rows'][number];

const TONES = { up: 'good', unfit: 'warning', drained: 'info', stopping: 'warning', fenced: 'bad' } as const;
/** As in the alert TidemarkDiskLow. */
const LOW_SPACE_RATIO = 0.1;

const rate = (bytes: number | undefined): string =>
  bytes === undefined ? UNKNOWN : `${formatBytes(bytes)}/s`;

const columns: readonly Column<Broker>[] = [
  {
    title: 'Broker',
    cell: ({ id, state, address, rack, error }) => (
      <>
        <strong>Broker {id}</strong>{' '}
        {error && state === 'up' ? (
          <Badge tone="warning">no response</Badge>
        ) : (
          <Badge tone={TONES[state]}>{state}</Badge>
        )}
        <small>
          {address}
          {rack && ` · rack ${rack}`}
        </small>
      </>
    ),
  },
  { title: 'Leaders', kind: 'number', cell: ({ activity }) => formatCount(activity?.leaderCount) },
  { title: 'Replicas', kind: 'number', cell: ({ activity }) => formatCount(activity?.replicaCount) },
  { title: 'Produced', kind: 'number', cell: ({ traffic }) => rate(traffic?.bytesInPerSecond) },
  { title: 'Consumed', kind: 'number', cell: ({ traffic }) => rate(traffic?.bytesOutPerSecond) },
  { title: 'Stored', kind: 'number', cell: ({ activity }) => formatBytes(activity?.sizeBytes) },
  { title: 'Disk', cell: ({ disk }) => (disk ? <Disk {...disk} /> : UNKNOWN) },
];

export function Brokers({ hasFenced }: { hasFenced: boolean }) {
  // Sizes take a pass over all replicas. A change of the interval reloads the table at once.
  const brokers = useQuery('cluster/brokers', {}, hasFenced ? 5_000 : 15_000);
  return (
    <Section title="Brokers">
      <Loaded query={brokers}>
        {({ rows }) => (
          <Table
            label="Brokers"
            rows={rows}
            columns={columns}
            rowKey={({ id }) => id}
            errorOf={({ error }) => error}
            empty={
              <Empty title="No broker has registered">
                <p>Start a node with the broker role.</p>
              </Empty>
            }
          />
        )}
      </Loaded>
    </Section>
  );
}

function Disk({ path, totalBytes, usableBytes, error }: NonNullable<Broker['disk']>) {
  if (error) return <span class="row-error">{error.message}</span>;
  const isLow = usableBytes < LOW_SPACE_RATIO * totalBytes;
  return (
    <div class={`disk ${isLow ? 'warning' : 'info'}`} title={path}>
      <progress aria-hidden="true" max={totalBytes} value={totalBytes - usableBytes} />
      <small>
        {isLow && 'Only '}
        {formatBytes(usableBytes)} of {formatBytes(totalBytes)} free
      </small>
    </div>
  );
}
