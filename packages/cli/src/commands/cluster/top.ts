// Implements `tidemark top`: shows the topics, partitions or clients with the most traffic. On a terminal,
// the list is refreshed.
import type { Admin, TrafficByGrouping, TrafficOrder, TrafficRates } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { responseTimeoutMs, missingDataNote } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { formatBytes, formatCount, roundToTenths } from '../../output/quantity.ts';
import { renderDocument, renderList, renderTable, type Column } from '../../output/report.ts';
import { isTerminalTable, formatTimeOfDay, watch } from '../watch.ts';

const REFRESH_MS = 2_000;

type TopSubject = 'topics' | 'partitions' | 'producers' | 'consumers';

interface TopOptions {
  readonly by?: 'user' | 'client';
  readonly sort?: TrafficOrder;
  readonly num: number;
  readonly watch?: number;
  readonly delay?: number;
  readonly once?: boolean;
}

/** One row. Which of the names are set depends on what is listed. */
interface TrafficRow extends TrafficRates {
  /** Topic name in a list of topics, as in `topic list`. */
  readonly name?: string;
  /** Topic name in a list of partitions. */
  readonly topic?: string;
  readonly partition?: number;
  readonly principal?: string;
  readonly clientId?: string;
}

const recordRate = (perSecond: number): string =>
  perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : formatCount(perSecond);

const bytesIn: Column<TrafficRow> = {
  header: 'in/s',
  cell: (row) => formatBytes(Math.round(row.bytesInPerSecond)),
  align: 'right',
};
const bytesOut: Column<TrafficRow> = {
  header: 'out/s',
  cell: (row) => formatBytes(Math.round(row.bytesOutPerSecond)),
  align: 'right',
};
const recordsIn: Column<TrafficRow> = {
  header: 'records in/s',
  cell: (row) => recordRate(row.recordsInPerSecond),
  align: 'right',
  optional: true,
};
const recordsOut: Column<TrafficRow> = {
  header: 'records out/s',
  cell: (row) => recordRate(row.recordsOutPerSecond),
  align: 'right',
  optional: true,
};
const rates = [bytesIn, bytesOut, recordsIn, recordsOut];

const name: Column<TrafficRow> = { header: 'topic', cell: (row) => row.name ?? '' };
const topic: Column<TrafficRow> = { header: 'topic', cell: (row) => row.topic ?? '' };
const partition: Column<TrafficRow> = {
  header: 'partition',
  cell: (row) => row.partition ?? '',
  align: 'right',
};
const clientId: Column<TrafficRow> = { header: 'client', cell: (row) => row.clientId || '-' };
const user: Column<TrafficRow> = { header: 'user', cell: (row) => row.principal ?? '' };

interface Subject {
  readonly grouping: keyof TrafficByGrouping;
  readonly order: TrafficOrder;
  readonly takes: (row: TrafficRow) => boolean;
  readonly columns: readonly Column<TrafficRow>[];
}

function subjectOf(what: TopSubject, by: TopOptions['by']): Subject {
  if (what === 'topics' || what === 'partitions') {
    if (by !== undefined) throw usageFailure(`--by is for producers and consumers, not for ${what}`);
    const names = what === 'topics' ? [name] : [topic, partition];
    return { grouping: what, order: 'bytes', takes: () => true, columns: [...names, ...rates] };
  }
  const grouping = by === undefined ? 'clients' : by === 'user' ? 'users' : 'clientIds';
  const names = by === undefined ? [clientId, user] : by === 'user' ? [user] : [clientId];
  return what === 'producers'
    ? {
        grouping,
        order: 'bytes-in',
        takes: (row) => row.bytesInPerSecond > 0,
        columns: [...names, bytesIn, recordsIn],
      }
    : {
        grouping,
        order: 'bytes-out',
        takes: (row) => row.bytesOutPerSecond > 0,
        columns: [...names, bytesOut, recordsOut],
      };
}

interface Observation {
  readonly rows: readonly TrafficRow[];
  /** One line for each broker that did not respond. */
  readonly notes: readonly string[];
}

export async function top(
  context: CommandContext,
  [what = 'topics']: readonly string[],
  options: TopOptions,
): Promise<undefined> {
  const subject = subjectOf(what as TopSubject, options.by);
  const { watch: interval = options.delay ?? (isTerminalTable(context) ? REFRESH_MS : undefined) } = options;
  await withAdmin(context.cluster, async (admin) => {
    if (interval === undefined || options.once === true) {
      const { rows, notes } = await busiest(context, admin, subject, options);
      const { width: terminalWidth } = terminalSize(context.io);
      await writeWithBackpressure(
        context.io.stdout,
        renderList(context.output ?? 'table', rows, subject.columns, { terminalWidth }),
      );
      for (const note of notes) context.io.stderr.write(`${note}\n`);
      return;
    }
    let last: Observation | undefined;
    await watch(context, interval, async () => {
      try {
        last = await busiest(context, admin, subject, options);
      } catch (error) {
        // Keep running, because the cluster may recover.
        if (last === undefined || !(error instanceof TidemarkError)) throw error;
        last = { rows: [], notes: [error.message] };
      }
      return observationText(context, last, subject.columns);
    });
  });
  return undefined;
}

async function busiest(
  { cluster }: CommandContext,
  admin: Admin,
  { grouping, order, takes }: Subject,
  { sort = order, num }: TopOptions,
): Promise<Observation> {
  // Fetches more entries than are shown: a topic can have the most traffic in the cluster without leading on
  // any single broker.
  const { entries, unreachable } = await admin.cluster.describeTraffic(grouping, {
    order: sort,
    timeoutMs: responseTimeoutMs(cluster),
  });
  const rejected = unreachable.find(({ error }) => !error.retriable);
  if (entries.length === 0 && rejected !== undefined) throw rejected.error;
  return {
    rows: entries.filter(takes).slice(0, num).map(rowOf(grouping)),
    notes: unreachable.map((broker) => missingDataNote(cluster, broker, 'traffic')),
  };
}

const rowOf =
  (grouping: keyof TrafficByGrouping) =>
  (entry: TrafficRow): TrafficRow => {
    const { bytesInPerSecond, bytesOutPerSecond, recordsInPerSecond, recordsOutPerSecond, ...names } = entry;
    return {
      ...(grouping === 'topics' ? { name: names.topic! } : names),
      bytesInPerSecond: roundToTenths(bytesInPerSecond),
      bytesOutPerSecond: roundToTenths(bytesOutPerSecond),
      recordsInPerSecond: roundToTenths(recordsInPerSecond),
      recordsOutPerSecond: roundToTenths(recordsOutPerSecond),
    };
  };

/** Lines for the time, the table's header and the cursor. */
const OTHER_LINES = 3;

function observationText(
  context: CommandContext,
  { rows, notes }: Observation,
  columns: readonly Column<TrafficRow>[],
): string {
  const { output = 'table', io } = context;
  const at = new Date();
  if (isTerminalTable(context)) {
    const { height = Infinity, width: terminalWidth = Infinity } = terminalSize(io);
    const freeLines = Math.max(1, height - OTHER_LINES - notes.length);
    const table = renderTable(rows.slice(0, freeLines), columns, { wide: output === 'wide', terminalWidth });
    // Truncate long lines, because wrapped ones would scroll the first lines off the screen.
    return [`--- ${formatTimeOfDay(at.getTime())} UTC`, ...notes, ...table.trimEnd().split('\n')]
      .map((line) => `${Array.from(line).slice(0, terminalWidth).join('')}\n`)
      .join('');
  }
  for (const note of notes) io.stderr.write(`${note}\n`);
  if (output === 'table' || output === 'wide') {
    return `--- ${formatTimeOfDay(at.getTime())} UTC\n${renderTable(rows, columns, { wide: output === 'wide' })}`;
  }
  // Print one document per line.
  const format = output === 'json' ? 'jsonl' : output;
  const document = { at: at.toISOString(), entries: rows };
  return `${format === 'yaml' ? '---\n' : ''}${renderDocument(format, document, () => [])}`;
}
