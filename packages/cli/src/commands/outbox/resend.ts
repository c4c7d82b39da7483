// Implements `tidemark outbox resend`, which moves rows back into the outbox in one transaction. They keep
// their IDs, so a relay sends them in their original order, and before newer rows that are waiting.
import { parsePositionOption, type CommandContext } from '../../command-context.ts';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { parseDurationMs } from '../../output/quantity.ts';
import { renderDocument } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';
import { literal, withDatabase, type Database, type DatabaseOptions } from './database.ts';
import { ROW_COLUMNS } from './schema.ts';

interface ResendOptions extends DatabaseOptions {
  readonly setAside?: boolean;
  readonly since?: string;
  readonly destination?: string;
}

/** A WITH clause that moves the matching rows of `table`, and has them in `moved`. */
const move = (table: string, condition: string): string => `
  WITH moved AS (DELETE FROM tidemark.${table} WHERE ${condition} RETURNING ${ROW_COLUMNS}),
    added AS (INSERT INTO tidemark.outbox (${ROW_COLUMNS}) SELECT * FROM moved)`;

export async function resendRows(
  context: CommandContext,
  _args: readonly string[],
  options: ResendOptions,
): Promise<undefined> {
  const { setAside = false, since, destination } = options;
  if (setAside === (since !== undefined))
    throw usageFailure(
      'give either --set-aside or --since',
      'after a restore of the cluster, use --since with a time before the backup',
    );
  const isSelected = destination === undefined ? 'true' : `destination = ${literal(destination)}`;
  const sinceSql = since === undefined ? undefined : timeSql(context, since);
  const rows = await withDatabase(context, options, async (database) => {
    await database.requireSchema();
    if (sinceSql !== undefined) return resendSince(context, database, sinceSql, isSelected);
    const sql = `${move('outbox_set_aside', isSelected)} SELECT count(*)::float8 FROM moved`;
    return (await database.run<{ count: number }>(sql, 0))[0]!.count;
  });
  context.io.stdout.write(
    renderDocument(context.output ?? 'table', { rows }, () => [
      `${rows === 1 ? '1 row is' : `${rows} rows are`} waiting for a relay again\n`,
    ]),
  );
  return undefined;
}

/** Returns an SQL expression for a time. A duration counts back from now on the database's clock. */
function timeSql(context: CommandContext, text: string): string {
  if (/^[\d.]+\s*[a-z]+$/i.test(text))
    return `now() - make_interval(secs => ${parseDurationMs(text, '--since') / 1_000})`;
  const spec = /^\d{4}-/.test(text) ? parsePositionOption(context, `@${text}`) : undefined;
  if (spec?.kind === 'timestamp') return `to_timestamp(${spec.timestampMs / 1_000})`;
  throw usageFailure(
    `--since is "${text}"; use a time such as 2027-01-05T08:00:00Z, or a duration such as 2h`,
  );
}

async function resendSince(
  context: CommandContext,
  database: Database,
  sinceSql: string,
  isSelected: string,
): Promise<number> {
  const toMs = (time: string): string => `floor(1000 * extract(epoch FROM ${time}))::float8`;
  const STATE = `${toMs('(SELECT deleted_until FROM tidemark.outbox_state)')} AS "deletedUntilMs"`;
  interface Counted {
    readonly count: number;
    readonly deletedUntilMs: number | null;
  }
  const [found] = await database.run<Counted & { sinceMs: number }>(
    `SELECT count(*)::float8, ${STATE}, ${toMs(sinceSql)} AS "sinceMs"
     FROM tidemark.outbox_sent WHERE sent_at >= ${sinceSql} AND ${isSelected}`,
    0,
  );
  const { sinceMs, count } = found!;
  const since = new Date(sinceMs).toISOString();
  const requireComplete = ({ deletedUntilMs }: Counted): void => {
    if (deletedUntilMs === null || deletedUntilMs < sinceMs) return;
    const earliest = new Date(deletedUntilMs + 1).toISOString();
    throw new CommandFailure(
      `the rows that were sent before ${earliest} are deleted, so nothing was resent`,
      {
        hint: `resend the remaining rows with --since ${earliest}, and keep rows longer with \`tidemark outbox relay --keep\``,
      },
    );
  };
  requireComplete(found!);
  await confirm(
    context,
    `Send the ${count} rows since ${since} again? Those that the cluster still has are then stored twice.`,
  );
  // The lock keeps relays from deleting rows between the check and the move.
  const isComplete = `NOT EXISTS (SELECT FROM tidemark.outbox_state WHERE deleted_until >= '${since}')`;
  const [moved] = await database.run<Counted>(
    `SELECT FROM tidemark.outbox_state FOR UPDATE;
     ${move('outbox_sent', `sent_at >= '${since}' AND ${isSelected} AND ${isComplete}`)}
     SELECT count(*)::float8, ${STATE} FROM moved`,
    0,
  );
  requireComplete(moved!);
  return moved!.count;
}
