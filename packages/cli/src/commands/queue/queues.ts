// Implements `tidemark queue list`, `describe`, `drain`, `pause` and `resume`.
import type { JobState } from '@tidemark/client';
import type { JobWorker } from '@tidemark/client/admin';
import { jobStates } from '@tidemark/client/internal';
import {
  inspectQueue,
  queueOverview,
  requireQueue,
  setQueuePaused,
  type QueueRow,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { formatMs } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, renderTable, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { optionFields } from './definition.ts';
import { causeSection, fetchCauses } from '../group/backlog-view.ts';
import { bindingSection } from '../group/binding-view.ts';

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
  { header: 'waiting-children', cell: ({ waitingChildren = 0 }) => waitingChildren, align: 'right' },
  { header: 'oldest', cell: ageText, align: 'right' },
  { header: 'paused', cell: ({ isPaused }) => (isPaused ? 'yes' : 'no') },
];

const workerColumns: readonly Column<JobWorker>[] = [
  { header: 'worker', cell: ({ memberId }) => memberId },
  { header: 'client', cell: ({ clientId }) => clientId ?? '' },
  { header: 'host', cell: ({ host }) => host ?? '' },
];

export async function listQueues(context: CommandContext): Promise<undefined> {
  const rows = await withAdmin(context.cluster, queueOverview);
  const { width: terminalWidth } = terminalSize(context.io);
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, queueColumns, { terminalWidth }),
  );
  return undefined;
}

export async function describeQueue(context: CommandContext, [name]: readonly string[]): Promise<undefined> {
  const queue = await withAdmin(context.cluster, async (admin) => ({
    ...(await inspectQueue(admin, name!)),
    causes: await fetchCauses(context, admin, name!),
  }));
  const sections = (wide: boolean): readonly string[] => [
    renderFields([
      ['queue', queue.name],
      ['id', queue.id],
      ['partitions', queue.partitions],
      ['replicas', queue.replicationFactor],
      ...jobStates.map((state) => [state, countText(queue, state)] as const),
      ...(queue.waitingChildren === undefined
        ? []
        : [['waiting for children', queue.waitingChildren] as const]),
      ['oldest waiting', ageText(queue)],
      ['paused', queue.isPaused ? 'yes' : 'no'],
      ...optionFields(queue.options),
      ['dead-letter topic', queue.deadLetterTopic],
      ['workers', queue.workers.length],
    ]),
    causeSection(queue.causes),
    queue.workers.length === 0 ? '' : renderTable(queue.workers, workerColumns, { wide }),
    bindingSection(queue.bindings, wide),
  ];
  await writeWithBackpressure(context.io.stdout, renderDocument(context.output ?? 'table', queue, sections));
  return undefined;
}

export async function drainQueue(
  context: CommandContext,
  [name]: readonly string[],
  { delayed }: { readonly delayed?: boolean },
): Promise<undefined> {
  const jobs = `${delayed === true ? 'delayed, ' : ''}waiting and retrying jobs of ${name!}`;
  await confirm(context, `Remove all ${jobs}?`);
  await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, name!);
    await admin.queues.drain(name!, { delayed });
  });
  context.io.stderr.write(`removed the ${jobs}\n`);
  return undefined;
}

export const pauseQueue = (context: CommandContext, [name]: readonly string[]): Promise<undefined> =>
  setPaused(context, name!, true);
export const resumeQueue = (context: CommandContext, [name]: readonly string[]): Promise<undefined> =>
  setPaused(context, name!, false);

async function setPaused(context: CommandContext, name: string, isPaused: boolean): Promise<undefined> {
  await withAdmin(context.cluster, (admin) => setQueuePaused(admin, name, isPaused));
  const text = `queue ${name} is ${isPaused ? 'paused' : 'resumed'}\n`;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { name, isPaused }, () => [text]),
  );
  return undefined;
}
