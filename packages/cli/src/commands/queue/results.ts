// Implements `tidemark queue wait` and `events`, and what `find` and `jobs` show of finished jobs.
import { HandlerError, TidemarkError, type CompletedJob, type JobEvent } from '@tidemark/client';
import type { JobDetails } from '@tidemark/client/admin';
import { stringifyExactly } from '@tidemark/client/exact-json';
import { requireQueue } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes } from '../../exit.ts';
import { renderDocument, renderList, type Column } from '../../output/report.ts';

/** Escapes control characters, because workers choose these texts. */
const json = (value: unknown): string => (value === undefined ? '-' : stringifyExactly(value));
const timeOf = (date: Date | undefined): string | null => date?.toISOString() ?? null;

export const detailsRow = (job: JobDetails) => ({
  ...(job.isPostponed && { isPostponed: true }),
  result: job.result ?? null,
  completedBy: job.completedBy ?? null,
  cancelReason: job.cancelReason ?? null,
  addedAt: timeOf(job.addedAt),
  startedAt: timeOf(job.startedAt),
  finishedAt: timeOf(job.finishedAt),
  progress: job.progress ?? null,
  failures: job.failures,
  logs: job.logs,
  parent: job.parent ?? null,
  children: job.children ?? null,
});

/** The lines below the row of a job. */
export function detailsText({
  isPostponed,
  revision,
  result,
  progress,
  finishedAt,
  failures,
  logs,
  parent,
  children,
}: JobDetails): string {
  const printable = (text: string): string =>
    text.replaceAll(/[^\P{Cc}\n]/gu, '\uFFFD').replaceAll('\n', '\n  ');
  const lines = [
    revision > 0 && `revision: ${revision}`,
    isPostponed === true && 'postponed: a worker has delayed this job without using an attempt',
    parent && printable(`parent: ${parent.id} in ${parent.queue}`),
    children && `children: ${children.ended} of ${children.total} have ended`,
    ...(children?.waitingFor ?? []).map(({ queue, id, state = 'unknown', lastError, progress: reported }) =>
      printable(
        `waits for ${id} in ${queue}: ${state}${lastError === undefined ? '' : ` (${lastError})`}${reported === undefined ? '' : `, progress: ${json(reported)}`}`,
      ),
    ),
    finishedAt && `finished: ${timeOf(finishedAt)}`,
    result !== undefined && `result: ${json(result)}`,
    progress !== undefined && `progress: ${json(progress)}`,
    ...failures.map(({ attempt, at, worker, error, stack }) =>
      printable(`attempt ${attempt} failed at ${timeOf(at)} on ${worker}:\n${stack ?? error}`),
    ),
    ...logs.map(({ attempt, at, line }) => printable(`log of attempt ${attempt} at ${timeOf(at)}: ${line}`)),
  ];
  return lines.flatMap((line) => (typeof line === 'string' ? `${line}\n` : [])).join('');
}

const completedColumns: readonly Column<CompletedJob>[] = [
  { header: 'id', cell: ({ id }) => id },
  { header: 'attempts', cell: ({ attempts }) => attempts, align: 'right' },
  { header: 'finished', cell: ({ finishedAt }) => finishedAt.toISOString() },
  { header: 'worker', cell: ({ completedBy }) => completedBy },
  { header: 'result', cell: ({ result }) => json(result) },
];

export async function listCompletedJobs(
  context: CommandContext,
  queue: string,
  limit: number,
  position: string | undefined,
): Promise<undefined> {
  const after = position === undefined ? undefined : { position };
  const jobs = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    const listed = await admin.queues.listCompletedJobs(queue, { limit, after });
    const end = listed.at(-1);
    if (
      end !== undefined &&
      (await admin.queues.listCompletedJobs(queue, { limit: 1, after: end })).length > 0
    )
      context.io.stderr.write(`more completed jobs with --state completed --after ${end.position}\n`);
    return listed;
  });
  const { width: terminalWidth } = terminalSize(context.io);
  const text = renderList(context.output ?? 'table', jobs, completedColumns, { terminalWidth });
  await writeWithBackpressure(context.io.stdout, text);
  return undefined;
}

export async function waitForJob(
  context: CommandContext,
  [queue = '', id = '']: readonly string[],
  { maxWait: timeoutMs }: { readonly maxWait?: number },
): Promise<undefined> {
  const result = await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    return admin.queues.waitForJob(queue, id, { timeoutMs }).catch((error: unknown) => {
      if (error instanceof HandlerError)
        throw new CommandFailure(`job ${id} of ${queue} has failed: ${error.message}`);
      const isUnknown = error instanceof TidemarkError && error.error === 'RESOURCE_NOT_FOUND';
      throw isUnknown ? new CommandFailure(error.detail, { exitCode: exitCodes.notFound }) : error;
    });
  });
  const text = () => [result === undefined ? '' : `${json(result)}\n`];
  const document = { queue, id, result: result ?? null };
  await writeWithBackpressure(context.io.stdout, renderDocument(context.output ?? 'table', document, text));
  return undefined;
}

export async function followEvents(
  context: CommandContext,
  [queue = '', id]: readonly string[],
  { after, num = Infinity }: { readonly after?: string; readonly num?: number },
): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    await requireQueue(admin, queue);
    let count = 0;
    for await (const event of admin.queues.jobEvents(queue, {
      id,
      after,
      signal: context.interruption.signal,
    })) {
      const line = (context.output ?? 'table') === 'table' ? eventLine(event) : json(event);
      await writeWithBackpressure(context.io.stdout, `${line}\n`);
      if (++count >= num) break;
    }
  });
  return undefined;
}

function eventLine(event: JobEvent): string {
  if (event.type === 'gap') return 'gap: retention has deleted events';
  const detail =
    event.type === 'completed'
      ? event.result
      : event.type === 'progress'
        ? event.progress
        : event.type === 'log'
          ? event.line
          : event.type === 'failed'
            ? event.error
            : event.reason;
  return `${timeOf(event.at)}  ${json(event.id)}  ${event.type}  ${json(detail)}`;
}
