// The report of `tidemark restore`: how far each partition reaches, what is missing, and the next steps.
import type { RestoredPartition, RestoredTopic } from '@tidemark/client/admin';
import { formatBytes } from '../../output/quantity.ts';
import { renderDocument, renderTable, type Column, type OutputFormat } from '../../output/report.ts';
import { clusterSections, lines, shortened, timeText, type ClusterReport } from './restored-cluster-view.ts';

export interface RestoreRow extends Omit<RestoredTopic, 'result'> {
  readonly topic: string;
  readonly storedTopic: string;
  readonly result: RestoredTopic['result'] | 'failed' | 'not-found' | 'skipped';
  readonly error?: string;
}

interface RestoreOutcome {
  readonly sourceCluster: string;
  readonly dryRun: boolean;
  /**
   * The result of restoring the cluster's backup. Undefined if the command has handled only individual
   * topics.
   */
  readonly cluster: ClusterReport | undefined;
  /** Explains why only individual topics were handled although the user asked for the whole cluster. */
  readonly note: string | undefined;
  /** The topics that were restored or taken over one by one. */
  readonly topics: readonly RestoreRow[];
  /** What a take-over has done with the backups of the source. */
  readonly sourceBackups?: string | undefined;
}

interface Invocation {
  /**
   * Whether the source cluster has tiered topics. Only tiered topics keep reading the source's objects after
   * a restore. Default: true.
   */
  readonly hasTieredTopics?: boolean;
  /** Whether the command named topics. */
  readonly isSelection: boolean;
  readonly detach: boolean;
  readonly takeOver: boolean;
}

const NOT_RESTORED = [
  'records after the last upload or backup, and topics that backups exclude',
  'offsets, settings and bindings of groups',
  'schedules, delayed jobs, and the states and IDs of jobs',
  'users, ACLs, quotas and namespaces',
];

const topicColumns = (dryRun: boolean): readonly Column<RestoreRow>[] => [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'result', cell: ({ result }) => (dryRun ? `${result} (dry run)` : result) },
  { header: 'source', cell: ({ prefix }) => prefix || '-' },
];

const partitionColumns: readonly Column<RestoredPartition & { readonly topic: string }>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'start', cell: ({ startOffset }) => startOffset, align: 'right' },
  { header: 'end', cell: ({ endOffset }) => endOffset, align: 'right' },
  { header: 'size', cell: ({ sizeBytes }) => formatBytes(sizeBytes), align: 'right' },
  { header: 'last-record', cell: ({ maxTimestampMs }) => timeText(maxTimestampMs) },
  { header: 'written', cell: ({ writtenMs }) => timeText(writtenMs) },
  { header: 'not-uploaded', cell: ({ notUploadedOffsets }) => notUploadedOffsets, align: 'right' },
  { header: 'unreadable', cell: ({ unreadableOffsets }) => unreadableOffsets, align: 'right' },
];

export function renderRestore(format: OutputFormat, outcome: RestoreOutcome, invocation: Invocation): string {
  const { cluster, note, topics, dryRun } = outcome;
  const isRestored = cluster === undefined && topics.some(({ result }) => result === 'restored');
  const document = { ...outcome, notRestored: cluster === undefined ? NOT_RESTORED : [] };
  return renderDocument(format, document, (wide) => {
    // After a cluster restore, topics that were already restored or taken over without warnings get no row,
    // except with `-o wide`.
    const isRoutine = ({ result, warnings }: RestoreRow): boolean =>
      cluster !== undefined &&
      !wide &&
      warnings.length === 0 &&
      (result === 'already-restored' || result === 'taken-over');
    const rows = topics.filter((row) => !isRoutine(row));
    const takenOver = topics.filter((row) => isRoutine(row) && row.result === 'taken-over').length;
    const partitions = rows.flatMap((row) => row.partitions.map((each) => ({ ...each, topic: row.topic })));
    const showsAll = wide || cluster === undefined;
    return [
      note === undefined ? '' : lines([note]),
      ...(cluster === undefined ? [] : clusterSections(cluster, outcome, wide)),
      cluster !== undefined && rows.length > 0 ? lines(['Single topics:']) : '',
      shortened(partitions, showsAll, (shown) => renderTable(shown, partitionColumns)),
      shortened(rows, showsAll, (shown) => renderTable(shown, topicColumns(dryRun))),
      lines(
        rows.flatMap((row) =>
          [...notesOf(row, invocation), ...awaitedNotes(row, topics)].map(
            (text) => `${row.topic}: ${text.replaceAll('\n', '\n  ')}`,
          ),
        ),
      ),
      takenOver > 0
        ? lines([`Topics whose objects ${dryRun ? 'can be' : 'were'} taken over: ${takenOver}.`])
        : '',
      outcome.sourceBackups === undefined ? '' : lines([outcome.sourceBackups]),
      isRestored ? lines(['Not restored:', ...NOT_RESTORED.map((each) => `  ${each}`)]) : '',
      lines(dryRun ? ['Dry run: nothing was changed.'] : nextSteps(outcome, invocation)),
    ];
  });
}

function notesOf(
  { result, error, warnings, partitions }: RestoreRow,
  { detach }: Invocation,
): readonly string[] {
  const notes = partitions.flatMap(({ partition, damage }) =>
    damage === '' ? [] : [`partition ${partition}: ${damage}`],
  );
  if (error !== undefined) notes.push(error);
  if (result === 'incomplete')
    notes.push('Not restored. Put the objects back, or restore the rest with --allow-incomplete.');
  if (result === 'exists')
    notes.push(
      detach
        ? 'Unchanged, because it is not outdated.'
        : 'Not restored, because a topic has this name. To restore it beside that one, name it and add --as NAME.',
    );
  return [...notes, ...warnings];
}

function awaitedNotes({ awaitedTopics }: RestoreRow, rows: readonly RestoreRow[]): readonly string[] {
  const missing = awaitedTopics.filter(
    (name) => !rows.some(({ storedTopic, result }) => storedTopic === name && result === 'restored'),
  );
  return missing.length === 0
    ? []
    : [`Transactions are incomplete until you also restore ${missing.join(', ')}.`];
}

function nextSteps(
  { sourceCluster, cluster, topics }: RestoreOutcome,
  { isSelection, takeOver, hasTieredTopics = true }: Invocation,
): readonly string[] {
  if (!hasTieredTopics && cluster === undefined) return [];
  const command = `tidemark restore --from-cluster=${sourceCluster}`;
  if (topics.some(({ result }) => result === 'detached')) {
    return [
      'A detached topic keeps its records. To get the newer ones in the bucket, restore them beside it:',
      `  ${command} TOPIC --as NAME`,
    ];
  }
  const lossFlags = topics.flatMap(({ error }) => /--accept-loss=\w+/.exec(error ?? '') ?? []);
  if (lossFlags.length > 1)
    return ['To accept all these losses, repeat the command with:', `  ${lossFlags.join(' ')}`];
  const borrowing = topics.filter(
    // `--take-over` is not suggested for a topic that was restored under another name. Usually, a second
    // topic reads the same objects, which prevents the take-over.
    ({ result, ownsObjects, topic, storedTopic }) =>
      !ownsObjects && topic === storedTopic && (result === 'restored' || result === 'already-restored'),
  );
  if (borrowing.length === 0 && !(cluster?.result === 'restored' && cluster.records.length > 0 && !takeOver))
    return [];
  const selection = isSelection
    ? borrowing.map(({ topic }) => topic)
    : cluster === undefined
      ? ['--topics-only']
      : [];
  return [
    "This cluster never deletes the source's objects. If the source will never run again:",
    `  ${[command, ...selection, '--take-over'].join(' ')}`,
  ];
}
