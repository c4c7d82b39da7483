// Implements `tidemark schedule ...`.
import type { TopicPartition } from '@tidemark/client';
import type { Admin, RecurringRecord, ScheduledRecord, ScheduleList } from '@tidemark/client/admin';
import { formatPartition, rescheduleRecurring, runRecurring, selectPartitions } from '@tidemark/operations';
import { withAdmin, withOperations } from '../../cluster-access.ts';
import {
  parseKeyValue,
  terminalSize,
  writeWithBackpressure,
  type CommandContext,
} from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { isoTime } from '../../format/output-format.ts';
import { parseOffsetSpec } from '../../offset-spec.ts';
import { formatBytes, formatMs } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderList, type Column } from '../../output/report.ts';
import { CONTROL_CHARACTERS } from '../../output/table.ts';
import { parseTopicSelector } from '../../partition-selection.ts';

interface Row {
  /** `TOPIC:PARTITION:OFFSET` or `TOPIC:PARTITION:NAME`. */
  readonly record: string;
  readonly topicId?: string;
  readonly nextAtMs: number;
  readonly lastAtMs?: number | undefined;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly sizeBytes?: number;
  readonly owner: string | undefined;
  readonly pauseReason?: string | undefined;
}

interface Listing extends Partial<Pick<ScheduleList, 'incomplete'>> {
  readonly rows: Row[];
  /** Says which records were left out. */
  readonly note: string | undefined;
}

/** Selects a waiting record by its offset, or a recurring one by its name. */
interface Selected extends TopicPartition {
  readonly offset: number | undefined;
  readonly name: string;
}

interface TopicIdOption {
  readonly topicId?: string;
}

const columns: readonly Column<Row>[] = [
  { header: 'record', cell: ({ record }) => record },
  { header: 'next', cell: ({ nextAtMs }) => isoTime(nextAtMs) },
  {
    header: 'in',
    cell: ({ nextAtMs, pauseReason }) =>
      pauseReason === undefined ? formatMs(Math.max(0, nextAtMs - Date.now())) : 'paused',
    align: 'right',
  },
  {
    header: 'repeats',
    cell: ({ cron, timeZone }) => (cron === undefined ? '-' : `${cron} (${timeZone})`),
    optional: true,
  },
  {
    header: 'size',
    cell: ({ sizeBytes }) => (sizeBytes === undefined ? '-' : formatBytes(sizeBytes)),
    align: 'right',
  },
  { header: 'owner', cell: ({ owner }) => owner ?? '-', optional: true },
  {
    header: 'last',
    cell: ({ lastAtMs }) => (lastAtMs === undefined ? '-' : isoTime(lastAtMs)),
    optional: true,
  },
];

export async function listSchedules(
  context: CommandContext,
  [topic]: readonly string[],
  { num }: { readonly num: number },
): Promise<number | undefined> {
  const {
    rows,
    note,
    incomplete = [],
  } = await withAdmin(context.cluster, (admin) =>
    topic === undefined ? listAll(admin, num) : listTopic(admin, topic, num),
  );
  rows.sort((one, other) => one.nextAtMs - other.nextAtMs);
  const { width: terminalWidth } = terminalSize(context.io);
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', rows, columns, { terminalWidth }),
  );
  for (const { record, pauseReason } of rows) {
    if (pauseReason === undefined) continue;
    const line = `${record} is paused: ${pauseReason}`.replace(CONTROL_CHARACTERS, ' ');
    context.io.stderr.write(`${line}\n`);
  }
  if (note !== undefined) context.io.stderr.write(`${note}\n`);
  for (const { brokerId, error } of incomplete)
    context.io.stderr.write(`schedules of broker ${brokerId} may be missing: ${error.message}\n`);
  return incomplete.length === 0 ? undefined : exitCodes.unhealthy;
}

async function listTopic(admin: Admin, topic: string, num: number): Promise<Listing> {
  const rows: Row[] = [];
  let isCut = false;
  for (const partition of await selectPartitions(admin, [parseTopicSelector(topic)], [])) {
    const [waiting, recurring] = await Promise.all([
      admin.schedules.list(partition, { maxCount: num }),
      admin.schedules.listRecurring(partition),
    ]);
    isCut ||= waiting.length === num;
    rows.push(...recurring.map(recurringRow), ...waiting.map(waitingRow));
  }
  return { rows, note: isCut ? `the first ${num} of each partition; more with -n` : undefined };
}

async function listAll(admin: Admin, num: number): Promise<Listing> {
  const all = await admin.schedules.listAll({ maxWaiting: num });
  const rows = [...all.recurring.map(recurringRow), ...all.waiting.map(waitingRow)];
  const total = all.recurringCount + all.waitingCount;
  const note =
    rows.length < total ? `${rows.length} of ${total} records; more with -n or a topic` : undefined;
  return { rows, note, incomplete: all.incomplete };
}

const waitingRow = (record: ScheduledRecord): Row => ({
  record: `${formatPartition(record)}:${record.offset}`,
  topicId: record.topicId,
  nextAtMs: record.deliverAtMs,
  sizeBytes: record.sizeBytes,
  owner: record.owner,
});

const recurringRow = ({
  name,
  cron,
  timeZone,
  nextAtMs,
  lastAtMs,
  owner,
  pauseReason,
  ...partition
}: RecurringRecord): Row => ({
  record: `${formatPartition(partition)}:${name}`,
  nextAtMs,
  lastAtMs,
  cron,
  timeZone,
  owner,
  pauseReason,
});

export async function showScheduled(
  context: CommandContext,
  [text]: readonly string[],
  { topicId }: TopicIdOption,
): Promise<undefined> {
  const { offset, ...partition } = { ...waitingRecord(text!), topicId };
  const options = { fromOffset: offset, maxCount: 1, includeContent: true };
  const [found] = await withAdmin(context.cluster, (admin) => admin.schedules.list(partition, options));
  if (found?.offset !== offset) throw notWaiting(text!);
  const { key = null, value = null, headers = [] } = found.content ?? {};
  const shown = (bytes: Uint8Array | null): string | null =>
    bytes === null ? null : Buffer.from(bytes).toString();
  const document = {
    record: text!,
    topicId: found.topicId,
    nextAtMs: found.deliverAtMs,
    key: shown(key),
    value: shown(value),
    headers: headers.map((header) => ({ key: header.key, value: shown(header.value) })),
  };
  const fields = (): readonly string[] => [
    renderFields([
      ['record', text!],
      ['topic ID', found.topicId],
      ['next', isoTime(found.deliverAtMs)],
      ['key', document.key ?? '-'],
      ['value', document.value ?? '-'],
      ...document.headers.map((header) => [`header ${header.key}`, header.value ?? '-'] as const),
    ]),
  ];
  await writeWithBackpressure(context.io.stdout, renderDocument(context.output ?? 'table', document, fields));
  return undefined;
}

export async function cancelScheduled(
  context: CommandContext,
  texts: readonly string[],
  { topicId, recurring = false }: TopicIdOption & { readonly recurring?: boolean },
): Promise<number | undefined> {
  const records = texts.map(parseSelected).map((each) => (recurring ? { ...each, offset: undefined } : each));
  if (topicId !== undefined && records.some(({ offset }) => offset === undefined)) {
    throw usageFailure(
      '--topic-id applies only to records with an offset',
      'cancel recurring records without it',
    );
  }
  let missing = 0;
  await withAdmin(context.cluster, async (admin) => {
    for (const [at, record] of records.entries()) {
      const outcome = await cancel(admin, record, topicId);
      if (outcome !== 'CANCELLED') missing += 1;
      context.io.stderr.write(`${texts[at]}: ${outcome}\n`);
    }
  });
  return missing === 0 ? undefined : exitCodes.notFound;
}

const cancel = (
  admin: Admin,
  { offset, name, ...partition }: Selected,
  topicId: string | undefined,
): Promise<string> =>
  offset === undefined
    ? admin.schedules.cancelRecurring(partition, name)
    : admin.schedules.cancel({ ...partition, topicId, offset });

export async function moveScheduled(
  context: CommandContext,
  [text]: readonly string[],
  { at, delay, topicId }: TopicIdOption & { readonly at?: string; readonly delay?: number },
): Promise<undefined> {
  const record = { ...waitingRecord(text!), topicId };
  const deliverAtMs = deliveryTime({ at, delay });
  if (deliverAtMs === undefined) throw usageFailure('the new time is missing', 'add --at or --delay');
  const outcome = await withAdmin(context.cluster, (admin) =>
    admin.schedules.reschedule(record, deliverAtMs),
  );
  if (outcome !== 'RESCHEDULED') throw notWaiting(text!, outcome);
  context.io.stderr.write(`${text} will be delivered at ${isoTime(deliverAtMs)}\n`);
  return undefined;
}

/** The time of `--at` or `--delay`, in ms since the Unix epoch. */
export function deliveryTime({
  at,
  delay,
}: {
  readonly at?: string | undefined;
  readonly delay?: number | undefined;
}): number | undefined {
  if (at !== undefined && delay !== undefined)
    throw usageFailure('--at and --delay are both set', 'use one of them');
  if (at === undefined) return delay === undefined ? undefined : Date.now() + delay;
  try {
    const parsed = parseOffsetSpec(`@${at}`, Date.now());
    if (parsed.kind === 'timestamp') return parsed.timestampMs;
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
  }
  throw usageFailure(
    `${JSON.stringify(at)} is not a time`,
    'use --at with a date and time such as 2026-12-31T18:00:00Z, or --delay with a duration such as 2h',
  );
}

export async function createRecurringRecord(
  context: CommandContext,
  [text]: readonly string[],
  options: {
    readonly cron: string;
    readonly timeZone: string;
    readonly key?: string;
    readonly value?: string;
    readonly header?: readonly string[];
  },
): Promise<undefined> {
  const { offset, ...record } = parseSelected(text!);
  if (offset !== undefined)
    throw usageFailure(`${text} is an offset`, 'a name needs at least one character that is no digit');
  const headers = (options.header ?? []).map(parseKeyValue).map(([key, value]) => ({ key, value }));
  const { cron, timeZone, key, value } = options;
  const nextAtMs = await withAdmin(context.cluster, (admin) =>
    admin.schedules.putRecurring({
      ...record,
      cron,
      timeZone,
      headers,
      key: key ?? null,
      value: value ?? null,
    }),
  );
  context.io.stderr.write(`${text} will be delivered next at ${isoTime(nextAtMs)}\n`);
  return undefined;
}

export async function changeRecurringRecord(
  context: CommandContext,
  [text]: readonly string[],
  { cron, timeZone }: { readonly cron: string; readonly timeZone?: string },
): Promise<undefined> {
  const record = parseSelected(text!);
  const nextAtMs = await withAdmin(context.cluster, (admin) =>
    rescheduleRecurring(admin, record, cron, timeZone),
  );
  context.io.stderr.write(`${text} will be delivered next at ${isoTime(nextAtMs)}\n`);
}

export async function runRecurringRecord(
  context: CommandContext,
  [text]: readonly string[],
): Promise<undefined> {
  const record = parseSelected(text!);
  const offset = await withOperations(context, (operation) => runRecurring(operation, record));
  context.io.stderr.write(`wrote ${text} at offset ${offset}\n`);
}

function parseSelected(text: string): Selected {
  const match = /^([a-zA-Z0-9._-]{1,249}):(\d{1,9}):(.+)$/s.exec(text);
  if (match === null) {
    const hint = 'use TOPIC:PARTITION:OFFSET, or TOPIC:PARTITION:NAME for a recurring record';
    throw usageFailure(`${JSON.stringify(text)} is not a record`, hint);
  }
  const [, topic, partition, name] = match;
  const offset = /^\d{1,15}$/.test(name!) ? Number(name) : undefined;
  return { topic: topic!, partition: Number(partition), offset, name: name! };
}

function waitingRecord(text: string): TopicPartition & { readonly offset: number } {
  const { topic, partition, offset } = parseSelected(text);
  if (offset === undefined) throw usageFailure(`${text} is no offset`, 'use TOPIC:PARTITION:OFFSET');
  return { topic, partition, offset };
}

const notWaiting = (text: string, outcome = 'NOT_FOUND'): CommandFailure =>
  new CommandFailure(`${text} does not wait for its delivery (${outcome})`, {
    exitCode: exitCodes.notFound,
    hint: `list waiting records with \`tidemark schedule list ${text.split(':')[0]}\``,
  });
