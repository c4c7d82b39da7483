// Implements `tidemark queue list`, `describe`, `pause` and `resume`.
import { jobStates, type Admin, type JobCounts, type JobState, type JobWorker } from '@tidemark/client';
import {
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
} from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, write, type CommandContext } from '../../command-context.ts';
import { formatMs } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, renderTable, type Column } from '../../output/report.ts';
import { requireQueue } from './require-queue.ts';

interface QueueRow extends Omit<JobCounts, 'isUpperBound'> {
  readonly name: string;
  readonly isUpperBound: boolean;
  readonly oldestWaitingAgeMs: number | null;
  readonly isPaused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
}

const countText = (row: QueueRow, state: JobState): string =>
  row.isUpperBound && row[state] > 0 && (state === 'waiting' || state === 'dead')
    ? `<=${row[state]}`
    : `${row[state]}`;
const ageText = ({ oldestWaitingAgeMs: ageMs }: QueueRow): string => (ageMs === null ? '-' : formatMs(ageMs));

const queueColumns: readonly Column<QueueRow>[] = [
  { header: 'queue', cell: ({ name }) => name },
  ...jobStates.map((state): Column<QueueRow> => ({
    header: state,
    cell: (row) => countText(row, state),
    align: 'right',
  })),
  { header: 'oldest', cell: ageText, align: 'right' },
  { header: 'paused', cell: ({ isPaused }) => (isPaused ? 'yes' : 'no') },
];

const workerColumns: readonly Column<JobWorker>[] = [
  { header: 'worker', cell: ({ memberId }) => memberId },
  { header: 'client', cell: ({ clientId }) => clientId ?? '' },
  { header: 'host', cell: ({ host }) => host ?? '' },
];

export async function listQueues(context: CommandContext): Promise<undefined> {
  const rows = await withAdmin(context.cluster, async (admin) => {
    const found: QueueRow[] = [];
    for (const name of await queueNames(context, admin)) found.push(await rowOf(admin, name));
    return found;
  });
  const { width: terminalWidth } = terminalSize(context.io);
  await write(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, queueColumns, { terminalWidth }),
  );
  return undefined;
}

/** Before its first worker, a queue has no group, but its topic keeps records for it. */
async function queueNames({ io }: CommandContext, admin: Admin): Promise<readonly string[]> {
  const [{ groups, incomplete }, topics] = await Promise.all([admin.listGroups(), admin.listTopics()]);
  for (const { brokerId, error } of incomplete) {
    io.stderr.write(`queues of broker ${brokerId} may be missing: ${error.message}\n`);
  }
  if (topics.length === 0) return [];
  const shareGroups = new Set(groups.filter(({ type }) => type === 'share').map(({ groupId }) => groupId));
  const resources = topics.map(({ name }) => ({ type: 'topic', name }) as const);
  return (await admin.describeConfigs(resources, [RETENTION_GROUPS_CONFIG]))
    .filter(
      ({ resource: { name }, entries }) =>
        shareGroups.has(name) || retentionGroupsOf(entries[0]?.value).includes(name),
    )
    .map(({ resource }) => resource.name)
    .sort();
}

export async function describeQueue(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  const queue = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, name!);
    const [deadLetterTopic = null] = await admin.deadLetters.topics([name!]);
    return {
      ...(await rowOf(admin, name!)),
      deadLetterTopic,
      workers: await workersOf(admin, name!),
    };
  });
  const sections = (wide: boolean): readonly string[] => [
    renderFields([
      ['queue', queue.name],
      ...jobStates.map((state) => [state, countText(queue, state)] as const),
      ['oldest waiting', ageText(queue)],
      ['paused', queue.isPaused ? 'yes' : 'no'],
      [
        'rate limit',
        queue.rateLimit === null ? '-' : `${queue.rateLimit.max} per ${formatMs(queue.rateLimit.perMs)}`,
      ],
      ['dead-letter topic', queue.deadLetterTopic ?? '-'],
      ['workers', queue.workers.length],
    ]),
    queue.workers.length === 0 ? '' : renderTable(queue.workers, workerColumns, { wide }),
  ];
  await write(context.io.stdout, renderDocument(context.output ?? 'table', queue, sections));
  return undefined;
}

export const pauseQueue = (context: CommandContext, [name]: readonly string[]): Promise<undefined> =>
  setPaused(context, name!, true);
export const resumeQueue = (context: CommandContext, [name]: readonly string[]): Promise<undefined> =>
  setPaused(context, name!, false);

async function setPaused(context: CommandContext, name: string, isPaused: boolean): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    // The settings of a group can be changed before it exists, so a misspelled name would succeed.
    await requireQueue(admin, name);
    const changes = { [PAUSED_CONFIG]: isPaused ? 'true' : null };
    const [altered] = await admin.alterConfigs([{ resource: { type: 'group', name }, changes }]);
    if (altered?.error !== undefined) throw altered.error;
  });
  const text = `queue ${name} is ${isPaused ? 'paused' : 'resumed'}\n`;
  await write(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { name, isPaused }, () => [text]),
  );
  return undefined;
}

async function controlsOf(admin: Admin, name: string): Promise<Pick<QueueRow, 'isPaused' | 'rateLimit'>> {
  const [described] = await admin.describeConfigs([{ type: 'group', name }]);
  if (described!.error !== undefined) throw described!.error;
  const values = new Map(described!.entries.map((entry) => [entry.name, entry.value]));
  const max = Number(values.get(RATE_LIMIT_MAX_CONFIG));
  const perMs = Number(values.get(RATE_LIMIT_WINDOW_CONFIG));
  const isLimited = max > 0 && Number.isSafeInteger(max);
  return { isPaused: values.get(PAUSED_CONFIG) === 'true', rateLimit: isLimited ? { max, perMs } : null };
}

async function rowOf(admin: Admin, name: string): Promise<QueueRow> {
  const { counts, oldestWaitingAgeMs = null } = await admin.jobs.status(name);
  const controls = await controlsOf(admin, name);
  return { name, ...counts, isUpperBound: counts.isUpperBound ?? false, oldestWaitingAgeMs, ...controls };
}

async function workersOf(admin: Admin, name: string): Promise<readonly JobWorker[]> {
  try {
    const { members } = await admin.describeGroup(name);
    return members.map(({ memberId, clientId, clientHost: host }) => ({ memberId, clientId, host }));
  } catch (error) {
    if (error instanceof TidemarkError && error.error === 'GROUP_ID_NOT_FOUND') return [];
    throw error;
  }
}
