// Implements `tidemark queue jobs`, `find`, `cancel` and `run-now`.
import type { JobDetails, StoredJob } from '@tidemark/client/admin';
import { storedJobStates } from '@tidemark/client/internal';
import { formatRecordAddress, requireQueue } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { ByteSink } from '../../format/byte-sink.ts';
import { isoTime, writeJson } from '../../format/output-format.ts';
import { formatMs } from '../../output/quantity.ts';
import { renderDocument, renderList, type Column } from '../../output/report.ts';
import { parseRecordAddress } from '../../partition-selection.ts';
import { detailsRow, detailsText, listCompletedJobs } from './results.ts';

interface ListOptions {
  readonly state?: StoredJob['state'] | 'completed';
  readonly num: number;
  readonly after?: string;
}

/** A job in JSON. Its key, value and headers are as in `tidemark consume -o json`. */
export function jobRow({
  id,
  revision,
  name,
  topic,
  routingKey,
  state,
  attempts,
  worker,
  lastError,
  blockedBy,
  ageMs,
  dueAt,
  record,
}: JobDetails | StoredJob) {
  const sink = new ByteSink();
  writeJson({ ...record, timestampMs: 0 }, sink);
  const content = JSON.parse(Buffer.from(sink.take()).toString()) as Record<string, unknown>;
  delete content['timestamp'];
  return {
    record: formatRecordAddress(record),
    id,
    ...(revision > 0 && { revision }),
    name: name ?? null,
    sourceTopic: topic,
    routingKey: routingKey ?? null,
    state,
    attempts,
    worker: worker ?? null,
    lastError: lastError ?? null,
    ...(blockedBy !== undefined && { blockedBy }),
    ageMs,
    dueAt: dueAt === undefined ? null : isoTime(dueAt.getTime()),
    ...content,
  };
}

const columns: readonly Column<ReturnType<typeof jobRow>>[] = [
  { header: 'record', cell: ({ record }) => record },
  { header: 'id', cell: ({ id }) => id },
  { header: 'name', cell: ({ name }) => name ?? '-' },
  { header: 'state', cell: ({ state }) => state },
  { header: 'attempts', cell: ({ attempts }) => attempts, align: 'right' },
  {
    header: 'age',
    cell: ({ state, ageMs }) => (state === 'delayed' ? '-' : formatMs(ageMs)),
    align: 'right',
  },
  { header: 'due', cell: ({ dueAt }) => dueAt ?? '-', optional: true },
  {
    header: 'worker',
    cell: ({ worker }) =>
      worker?.host === undefined ? (worker?.memberId ?? '-') : `${worker.clientId}@${worker.host}`,
  },
  {
    header: 'error',
    cell: ({ blockedBy, lastError }) =>
      (blockedBy === undefined ? lastError : `the result waits: ${blockedBy}`)?.split('\n')[0] ?? '-',
  },
];

/** The columns for the name and the origin are shown only if a job has one. */
function columnsFor(queue: string, jobs: readonly (JobDetails | StoredJob)[]): typeof columns {
  const shown = columns.filter(
    ({ header }) => header !== 'name' || jobs.some(({ name }) => name !== undefined),
  );
  return jobs.every(({ topic, routingKey }) => topic === queue && routingKey === undefined)
    ? shown
    : shown.toSpliced(
        2,
        0,
        { header: 'source', cell: ({ sourceTopic }) => sourceTopic },
        { header: 'routing-key', cell: ({ routingKey }) => routingKey ?? '-' },
      );
}

export async function listJobs(
  context: CommandContext,
  [queue]: readonly string[],
  { state, num: limit, after: last }: ListOptions,
): Promise<undefined> {
  if (last !== undefined && state === undefined) throw usageFailure('--after needs --state');
  if (state === 'completed') return listCompletedJobs(context, queue!, limit, last);
  const after = last === undefined ? undefined : { record: parseRecordAddress(last) };
  const jobs = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue!);
    const lists: (readonly StoredJob[])[] = [];
    for (const each of state === undefined ? storedJobStates : [state]) {
      const listed = await admin.queues.listJobs(queue!, each, { limit, after });
      lists.push(listed);
      const end = listed.at(-1);
      if (
        end === undefined ||
        (await admin.queues.listJobs(queue!, each, { limit: 1, after: end })).length === 0
      )
        continue;
      context.io.stderr.write(
        `more ${each} jobs with --state ${each} --after ${formatRecordAddress(end.record)}\n`,
      );
    }
    return lists.flat();
  });
  const { width: terminalWidth } = terminalSize(context.io);
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', jobs.map(jobRow), columnsFor(queue!, jobs), { terminalWidth }),
  );
  return undefined;
}

export async function findJob(
  context: CommandContext,
  [queue = '', id = '']: readonly string[],
): Promise<undefined> {
  const job = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    return admin.queues.findJob(queue, id);
  });
  if (job === undefined) throw noSuchJob(queue, id, 'job');
  const row = { ...jobRow(job), ...detailsRow(job) };
  const { width: terminalWidth } = terminalSize(context.io);
  const table = () => [
    renderList('table', [row], columnsFor(queue, [job]), { terminalWidth }),
    detailsText(job),
  ];
  await writeWithBackpressure(context.io.stdout, renderDocument(context.output ?? 'table', row, table));
  return undefined;
}

export async function cancelJob(
  context: CommandContext,
  [queue = '', id = '']: readonly string[],
): Promise<undefined> {
  const outcome = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    const result = await admin.queues.cancelJob(queue, id);
    if (result !== 'finished') return result;
    // A user who may only add and cancel jobs cannot read their state.
    const job = await admin.queues.findJob(queue, id).catch(() => undefined);
    const state = job?.state === 'dead' ? 'dead' : 'finished';
    throw new CommandFailure(`job ${id} of ${queue} was not cancelled: it is ${state}`, hintFor(state));
  });
  if (outcome === 'not-found') throw noSuchJob(queue, id);
  const text = `cancelled job ${id} of ${queue}\n`;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { queue, id, outcome }, () => [text]),
  );
  return undefined;
}

export async function runJobNow(
  context: CommandContext,
  [queue = '', id = '']: readonly string[],
): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    if (await admin.queues.runJobNow(queue, id)) return;
    const job = await admin.queues.findJob(queue, id);
    if (job === undefined) throw noSuchJob(queue, id);
    throw new CommandFailure(
      `job ${id} of ${queue} is ${job.state}; only a delayed or retrying job can be run now`,
      hintFor(job.state),
    );
  });
  const text = `job ${id} of ${queue} is ready for a worker\n`;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', { queue, id }, () => [text]),
  );
  return undefined;
}

const hintFor = (state: JobDetails['state'] | 'finished'): { hint?: string } =>
  state === 'dead'
    ? { hint: 'run it again with `tidemark queue resend`, or remove it with `tidemark queue discard`' }
    : {};

const noSuchJob = (queue: string, id: string, which = 'unfinished job'): CommandFailure =>
  new CommandFailure(`${queue} has no ${which} with the ID ${id}`, {
    exitCode: exitCodes.notFound,
    hint: `it may have ended earlier; list the jobs with \`tidemark queue jobs ${queue}\``,
  });
