// Implements `tidemark outbox status`.
import type { CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { formatAge, formatCount } from '../../output/quantity.ts';
import { renderDocument, renderFields, renderTable, type Column } from '../../output/report.ts';
import { withDatabase, type DatabaseOptions } from './database.ts';
import { nameOf } from './destination-sender.ts';
import { MAX_COUNT, readOutboxStatus, type DestinationStatus, type SetAsideRow } from './outbox-status.ts';

const DESTINATIONS: readonly Column<DestinationStatus>[] = [
  { header: 'destination', cell: nameOf },
  {
    header: 'waiting',
    align: 'right',
    cell: ({ waiting }) => formatCount(waiting) + (waiting === MAX_COUNT ? '+' : ''),
  },
  {
    header: 'oldest',
    align: 'right',
    cell: ({ waiting, oldestAgeMs }) => (waiting === 0 ? '-' : formatAge(oldestAgeMs)),
  },
  { header: 'set-aside', align: 'right', cell: ({ setAside }) => formatCount(setAside) },
  { header: 'repeats', align: 'right', cell: ({ repeats }) => formatCount(repeats) },
  { header: 'error', cell: ({ error }) => error ?? '-' },
];

const SET_ASIDE: readonly Column<SetAsideRow>[] = [
  { header: 'row', align: 'right', cell: ({ id }) => id },
  { header: 'destination', cell: nameOf },
  { header: 'set-aside', cell: ({ ageMs }) => `${formatAge(ageMs)} ago` },
  { header: 'error', cell: ({ error }) => error },
];

export async function showOutboxStatus(
  context: CommandContext,
  _args: readonly string[],
  options: DatabaseOptions,
): Promise<number | undefined> {
  const status = await withDatabase(context, options, async (database) => {
    await database.requireSchema();
    return readOutboxStatus(database);
  });
  const { healthy, reasons, destinations, setAside } = status;
  context.io.stdout.write(
    renderDocument(context.output ?? 'table', status, () => [
      renderFields([
        ['health', healthy ? 'healthy' : 'unhealthy'],
        ...reasons.map((reason) => ['', reason] as const),
      ]),
      destinations.length === 0 ? '' : renderTable(destinations, DESTINATIONS),
      setAside.length === 0 ? '' : renderTable(setAside, SET_ASIDE),
    ]),
  );
  return healthy ? undefined : exitCodes.unhealthy;
}
