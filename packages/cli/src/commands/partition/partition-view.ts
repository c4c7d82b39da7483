// Formats partitions and their explanations as text, within 80 columns where possible. Pure functions.
import type {
  ExplainedReplica,
  LeaderCandidate,
  PartitionExplanation,
  Writability,
} from '@tidemark/operations';
import { renderFields, renderTable, type Column } from '../../output/report.ts';
import { CONTROL_CHARACTERS } from '../../output/table.ts';
import { hangingIndent } from '../../output/wrap.ts';

const known = (value: number): string | number => (value < 0 ? '?' : value);
const ids = (brokers: readonly number[]): string => (brokers.length === 0 ? '-' : brokers.join(','));
const clean = (text: string): string => text.replace(CONTROL_CHARACTERS, '\ufffd');

/** The largest lag of any replica, or -1 if none is known. */
function worstLag({ replicas }: PartitionExplanation): number {
  return Math.max(-1, ...replicas.map(({ lag }) => lag));
}

export const partitionColumns: readonly Column<PartitionExplanation>[] = [
  { header: 'topic', cell: (row) => row.topic },
  { header: 'partition', cell: (row) => row.partition, align: 'right' },
  { header: 'state', cell: (row) => row.state },
  { header: 'leader', cell: (row) => (row.leaderId < 0 ? 'none' : row.leaderId), align: 'right' },
  { header: 'replicas', cell: (row) => ids(row.replicaIds) },
  { header: 'isr', cell: (row) => ids(row.inSyncReplicas) },
  { header: 'elr', cell: (row) => ids(row.eligibleLeaderReplicas) },
  { header: 'min-isr', cell: (row) => row.minInsyncReplicas, align: 'right' },
  { header: 'lag', cell: (row) => known(worstLag(row)), align: 'right' },
  { header: 'epoch', cell: (row) => row.leaderEpoch, align: 'right', wide: true },
  { header: 'high-watermark', cell: (row) => row.highWatermark?.offset ?? '?', align: 'right', wide: true },
  { header: 'acks-all', cell: (row) => (row.writableAcksAll.possible ? 'yes' : 'no'), wide: true },
  { header: 'acks-1', cell: (row) => (row.writableAcksOne.possible ? 'yes' : 'no'), wide: true },
];

const replicaColumns: readonly Column<ExplainedReplica>[] = [
  { header: 'broker', cell: (row) => row.brokerId, align: 'right' },
  { header: 'role', cell: (row) => row.role },
  { header: 'membership', cell: (row) => row.membership },
  { header: 'epoch', cell: (row) => known(row.leaderEpoch), align: 'right' },
  { header: 'start', cell: (row) => known(row.logStartOffset), align: 'right' },
  { header: 'high-watermark', cell: (row) => known(row.highWatermark), align: 'right' },
  { header: 'end', cell: (row) => known(row.logEndOffset), align: 'right' },
  { header: 'lag', cell: (row) => known(row.lag), align: 'right' },
  { header: 'on-disk', cell: (row) => known(row.flushedOffset), align: 'right', wide: true },
  { header: 'lag-ms', cell: (row) => known(row.lagMs), align: 'right', wide: true },
  {
    header: 'epochs',
    cell: (row) => row.leaderEpochs.map((each) => `${each.leaderEpoch}@${each.startOffset}`).join(' ') || '-',
    wide: true,
  },
];

/** `waits` shows what blocks consumers with `isolation.level=read_committed`. */
export function partitionExplanationView(
  explanation: PartitionExplanation,
  wide: boolean,
  waits: readonly string[] = [],
): readonly string[] {
  const { topic, partition, state, leaderId, highWatermark, replicas, candidates, next } = explanation;
  const notes = replicas.filter(({ note }) => note !== '');
  return [
    renderFields([
      ['partition', `${topic}:${partition}`],
      ['state', state === 'healthy' ? 'healthy' : state.toUpperCase()],
      ['leader', leaderId < 0 ? 'none' : `broker ${leaderId}, epoch ${explanation.leaderEpoch}`],
      ['replicas', ids(explanation.replicaIds)],
      ['isr', `${ids(explanation.inSyncReplicas)} (min.insync.replicas ${explanation.minInsyncReplicas})`],
      ['elr', ids(explanation.eligibleLeaderReplicas)],
      ...(explanation.lastKnownLeaderReplicas.length === 0
        ? []
        : [['last leader', ids(explanation.lastKnownLeaderReplicas)] as const]),
      ...(explanation.addingReplicas.length + explanation.removingReplicas.length === 0
        ? []
        : [
            [
              'moving',
              `adding ${ids(explanation.addingReplicas)}, removing ${ids(explanation.removingReplicas)}`,
            ] as const,
          ]),
      [
        'high watermark',
        highWatermark === null
          ? 'unknown: no replica responds'
          : `${highWatermark.offset}${highWatermark.fromLeader ? '' : ` or higher (last known to broker ${highWatermark.brokerId})`}`,
      ],
    ]),
    renderTable(replicas, replicaColumns, { wide }),
    notes.map(({ brokerId, note }) => hangingIndent(`  broker ${brokerId}: `, clean(note))).join(''),
    writable('acks=all', explanation.writableAcksAll) +
      writable('acks=1  ', explanation.writableAcksOne) +
      waits.map((text) => hangingIndent('READ  read_committed  ', text)).join(''),
    'Leader candidates, in order of preference:\n' +
      candidates
        .map((each, at) => hangingIndent(`  ${at + 1}. broker ${each.brokerId}  `, candidate(each)))
        .join(''),
    next.length === 0
      ? ''
      : 'Suggested fixes:\n' +
        next
          .map(
            ({ text, command }) =>
              hangingIndent('  - ', clean(text)) + (command === '' ? '' : `    next: ${clean(command)}\n`),
          )
          .join(''),
  ];
}

function writable(acks: string, { possible, reasons }: Writability): string {
  return hangingIndent(`WRITE ${acks}  `, possible ? 'yes' : `NO: ${clean(reasons.join('; '))}`);
}

const BY = {
  'in-sync': 'in sync',
  eligible: 'eligible',
  'last-known-leader': 'last leader',
  retired: 'former replica',
  unclean: 'unclean',
} as const satisfies Record<LeaderCandidate['by'], string>;

function candidate({ by, available, automatic, loss }: LeaderCandidate): string {
  const fenced = available ? '' : ', fenced';
  const manual = automatic ? '' : ', only by manual election';
  return `${BY[by]}${fenced}${manual}: ${loss.text}`;
}
