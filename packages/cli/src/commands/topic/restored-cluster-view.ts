// The part of the report of `tidemark restore` that describes the backup: what it has, how old each part is,
// and whose records are missing.
import type { BackedUpTopic, RestoredCluster } from '@tidemark/client/admin';
import { formatAge, formatBytes, formatCount } from '../../output/quantity.ts';
import { renderTable, type Column } from '../../output/report.ts';
import { hangingIndent } from '../../output/wrap.ts';

/** The records in the bucket of one topic, or of all topics of one queue. */
interface StoredRecords {
  readonly kind: 'queue' | 'topic';
  readonly name: string;
  readonly sizeBytes: number;
  /** The latest upload of any partition, or -1. */
  readonly lastUploadMs: number;
  readonly ageMs: number;
  readonly notUploadedOffsets: number;
}

export interface ClusterReport extends RestoredCluster {
  /** The time since `takenMs`, or -1. */
  readonly ageMs: number;
  /** The stored records of each topic or queue, sorted by the time of the last upload, oldest first. */
  readonly records: readonly StoredRecords[];
  /** The topics whose records, and the queues whose jobs, are not in the bucket. */
  readonly withoutRecords: { readonly topics: readonly string[]; readonly queues: readonly string[] };
}

/** Maximum number of rows that each list shows without `-o wide`. */
const MAX_ROWS = 20;
const MAX_NAMES = 100;
const LINE_WIDTH = 120;

export const timeText = (ms: number): string => {
  const time = new Date(ms);
  return ms < 0 || Number.isNaN(time.getTime()) ? '-' : time.toISOString().replace(/\.\d+/, '');
};
export const lines = (texts: readonly string[]): string => texts.map((text) => `${text}\n`).join('');

const ageText = (ms: number): string => (ms < 0 ? '-' : formatAge(ms));
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const counted = (count: number, noun: string): string =>
  `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;

export function clusterReport(cluster: RestoredCluster, nowMs: number): ClusterReport {
  const ageSince = (ms: number): number => (ms < 0 ? -1 : Math.max(0, nowMs - ms));
  const owned = new Map<string, BackedUpTopic[]>();
  for (const each of cluster.topics.filter(({ hasRecords }) => hasRecords)) {
    const name = each.queue || each.topic;
    owned.set(name, [...(owned.get(name) ?? []), each]);
  }
  const records = [...owned].map(([name, topics]): StoredRecords => {
    const partitions = topics.flatMap((each) => each.partitions);
    const lastUploadMs = partitions.reduce((latest, { writtenMs }) => Math.max(latest, writtenMs), -1);
    return {
      kind: topics[0]!.queue === '' ? 'topic' : 'queue',
      name,
      sizeBytes: sum(partitions.map(({ sizeBytes }) => sizeBytes)),
      lastUploadMs,
      ageMs: ageSince(lastUploadMs),
      notUploadedOffsets: sum(partitions.map(({ notUploadedOffsets }) => notUploadedOffsets)),
    };
  });
  const empty = cluster.topics.filter(({ hasRecords }) => !hasRecords);
  return {
    ...cluster,
    ageMs: ageSince(cluster.takenMs),
    records: records.sort((one, other) => one.lastUploadMs - other.lastUploadMs),
    withoutRecords: {
      topics: empty.filter(({ queue }) => queue === '').map(({ topic }) => topic),
      queues: empty.filter(({ queue, topic }) => queue === topic).map(({ queue }) => queue),
    },
  };
}

const recordColumns: readonly Column<StoredRecords>[] = [
  { header: 'records-of', cell: ({ kind, name }) => `${kind} ${name}` },
  { header: 'last-upload', cell: ({ lastUploadMs }) => timeText(lastUploadMs) },
  { header: 'age', cell: ({ ageMs }) => ageText(ageMs), align: 'right' },
  { header: 'size', cell: ({ sizeBytes }) => formatBytes(sizeBytes), align: 'right' },
  { header: 'not-uploaded', cell: ({ notUploadedOffsets }) => notUploadedOffsets, align: 'right' },
];

/** Renders the first rows, and counts the others. */
export function shortened<Row>(
  rows: readonly Row[],
  wide: boolean,
  render: (shown: readonly Row[]) => string,
): string {
  if (rows.length === 0) return '';
  if (wide || rows.length <= MAX_ROWS) return render(rows);
  return `${render(rows.slice(0, MAX_ROWS))}... and ${formatCount(rows.length - MAX_ROWS)} more; -o wide shows all.\n`;
}

export function clusterSections(
  report: ClusterReport,
  { sourceCluster, dryRun }: { readonly sourceCluster: string; readonly dryRun: boolean },
  wide: boolean,
): readonly string[] {
  if (report.result === 'no-backup') return [];
  const { records, topics, warnings, withoutRecords } = report;
  const damage = topics.flatMap(({ topic, partitions }) =>
    partitions
      .filter((each) => each.damage !== '')
      .map((each) => `${topic}-${each.partition}: ${each.damage}`),
  );
  const missing =
    namesText('  topics: ', withoutRecords.topics, wide) +
    namesText('  queues: ', withoutRecords.queues, wide);
  return [
    lines([headline(report, sourceCluster, dryRun)]),
    partsTable(report),
    shortened(records, wide, (shown) => renderTable(shown, recordColumns)),
    records.length > 0
      ? lines(['Records after LAST-UPLOAD are lost, and NOT-UPLOADED does not count them.'])
      : '',
    missing &&
      `Not in the bucket, because backup.enable was false. They start empty, and continue their offsets:\n${missing}`,
    namesText('Deleted before the backup, so their objects are not restored: ', report.deletedTopics, wide),
    shortened(warnings, wide, lines),
    shortened(damage, wide, lines),
    report.result === 'incomplete'
      ? lines(['Nothing was restored. Put the objects back, or restore the rest with --allow-incomplete.'])
      : '',
    report.result === 'restored' && !dryRun
      ? lines([
          'If you use the outbox, run `tidemark outbox resend --since TIME` with a time before the backup and before LAST-UPLOAD.',
        ])
      : '',
  ];
}

function headline(
  { result, backup, takenMs, ageMs }: ClusterReport,
  source: string,
  dryRun: boolean,
): string {
  const subject = `backup ${backup} of cluster ${source}, taken at ${timeText(takenMs)} (${ageText(ageMs)} ago)`;
  if (result === 'incomplete') return `Objects are missing for ${subject}.`;
  if (result === 'already-restored') return `This cluster was already restored from ${subject}.`;
  return `${dryRun ? 'Would restore' : 'Restored'} ${subject}.`;
}

function partsTable({ contents, topics, takenMs, ageMs }: ClusterReport): string {
  if (contents === undefined) return '';
  const list = (counts: Readonly<Record<string, number>>): string =>
    Object.entries(counts)
      .map(([noun, count]) => counted(count, noun))
      .join(', ');
  const { queues, bindings, namespaces, users, acls, quotas } = contents;
  const topic = topics.filter(({ queue }) => queue === '').length;
  const parts = {
    definitions: list({ topic, queue: queues, binding: bindings, namespace: namespaces }),
    users: list({ user: users, ACL: acls, quota: quotas }),
    offsets: list({ 'group offset': contents.groupOffsets }),
    schedules: list({
      'scheduled record': contents.scheduledRecords,
      'recurring record': contents.recurringRecords,
    }),
    'job states': 'jobs that finished later run again',
    transactions: 'later ones are rolled back',
  };
  return renderTable(Object.entries(parts), [
    { header: 'part', cell: ([part]) => part },
    { header: 'as-of', cell: () => timeText(takenMs) },
    { header: 'age', cell: () => ageText(ageMs), align: 'right' },
    { header: 'contents', cell: ([, text]) => text },
  ]);
}

function namesText(head: string, names: readonly string[], wide: boolean): string {
  if (names.length === 0) return '';
  const shown = wide ? names : names.slice(0, MAX_NAMES);
  const rest =
    shown.length < names.length
      ? ` and ${formatCount(names.length - shown.length)} more; -o wide shows all.`
      : '';
  return hangingIndent(head, shown.join(', ') + rest, LINE_WIDTH);
}
