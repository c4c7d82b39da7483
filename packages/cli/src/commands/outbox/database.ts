// The connections to the user's PostgreSQL database.
//
// Contract: each transaction is one message. A client that freezes or is cut off therefore leaves no
// transaction waiting for its next statement, and a pooler needs no state between messages.
import pg from 'pg';
import { settledUntil } from '@tidemark/async';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { SCHEMA_VERSION } from './schema.ts';

export interface DatabaseOptions {
  readonly database?: string;
}

const MAX_CONNECTIONS = 4;
const CONNECT_TIMEOUT_MS = 10_000;
const STATEMENT_TIMEOUT_MS = 20_000;
/** The client gives up this long after the server should have, because the server may be frozen. */
const TIMEOUT_MARGIN_MS = 2_000;
const CLOSE_MS = 1_000;

/**
 * The tables go from empty to millions of rows faster than their statistics follow, so the planner is told to
 * use the indexes. That inflates its costs, which would otherwise start the JIT compiler.
 */
const USE_INDEXES = 'SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL jit = off;';

/** Returns text as an SQL literal. */
export const literal = (text: string): string => pg.escapeLiteral(text.replaceAll('\0', ''));

/**
 * Finds an `@` after the host. The password then has an unencoded `/` or `?`, and a part of it would be taken
 * for the host or the database, which errors name.
 */
const MISPLACED_AT = /^postgresql:\/\/[^/?]*(\/[^?]*|\?[^=]*)@/;

/** The URL can contain a password, so no error quotes it. */
function connectionString({ io }: CommandContext, { database }: DatabaseOptions): string {
  const given = database ?? io.environment['DATABASE_URL'] ?? '';
  if (given === '') throw usageFailure('no database is named', 'give --database URL, or set DATABASE_URL');
  // SQLAlchemy's URLs name a driver after a plus sign. The URL of a Unix socket may have a user but no host.
  const url = given.replace(/^postgres(ql)?(\+\w+)?:\/\//, 'postgresql://');
  if (
    !url.startsWith('postgresql://') ||
    !URL.canParse(url.replace('@/', '@localhost/')) ||
    url.includes('#') ||
    MISPLACED_AT.test(url)
  )
    throw usageFailure(
      'the URL of the database is invalid',
      'use the form postgresql://USER:PASSWORD@HOST:PORT/NAME, and percent-encode special characters in the password',
    );
  // Without this parameter, `sslmode` would mean something else than in psql.
  return `${url}${url.includes('?') ? '&' : '?'}uselibpqcompat=true`;
}

export class Database {
  readonly #pool: pg.Pool;

  /** Throws a usage failure if the URL is missing or invalid. Connects at the first query. */
  constructor(context: CommandContext, options: DatabaseOptions) {
    this.#pool = new pg.Pool({
      connectionString: connectionString(context, options),
      fallback_application_name: 'tidemark-outbox',
      max: MAX_CONNECTIONS,
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      keepAlive: true,
    });
    // The pool drops an idle connection that breaks, and the next query reports whether the cause remains.
    this.#pool.on('error', () => undefined);
  }

  /**
   * Runs statements as one transaction, and returns the rows of the last one. Each statement sees all earlier
   * commits, whatever the database's default isolation level is. A `timeoutMs` of 0 means no limit. Rejects
   * with a `DatabaseFailure`, after which the transaction may or may not be committed.
   */
  async run<Row extends object>(sql: string, timeoutMs = STATEMENT_TIMEOUT_MS): Promise<Row[]> {
    const query = {
      text: `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = ${timeoutMs}; ${USE_INDEXES} ${sql}`,
      query_timeout: timeoutMs && timeoutMs + TIMEOUT_MARGIN_MS,
    };
    try {
      const results = (await this.#pool.query(query)) as unknown as pg.QueryResult<Row>[];
      return results.at(-1)!.rows;
    } catch (cause) {
      throw new DatabaseFailure(cause);
    }
  }

  /** Returns the random ID of this outbox. Rejects unless its schema has the version of this program. */
  async requireSchema(): Promise<string> {
    const [state] = await this.run<{ installation: string; version: number }>(
      'SELECT installation, version FROM tidemark.outbox_state',
    );
    if (state?.version === SCHEMA_VERSION) return state.installation;
    const version = state?.version ?? 0;
    throw new CommandFailure(
      `the outbox's schema has version ${version}, but this program needs ${SCHEMA_VERSION}`,
      {
        hint:
          version < SCHEMA_VERSION
            ? 'upgrade it with `tidemark outbox install`'
            : 'use a newer version of Tidemark',
      },
    );
  }

  /** Does not wait for a query that hangs. Its transaction may or may not be committed. */
  close(): Promise<void> {
    return settledUntil([this.#pool.end()], AbortSignal.timeout(CLOSE_MS));
  }
}

/** The SQLSTATE codes of PostgreSQL for which there is advice. */
const UNDEFINED_TABLE = '42P01';
const HINTS: Readonly<Record<string, string>> = {
  [UNDEFINED_TABLE]: 'create the outbox with `tidemark outbox install`',
  '42501':
    'use the role that has installed the outbox, or run `tidemark outbox install --grant-relay ROLE` as that role',
};

export class DatabaseFailure extends CommandFailure {
  /** True for a refused login, and for a missing database, table or permission. */
  readonly isSetUpFault: boolean;

  constructor(cause: unknown) {
    // Node reports the failed connections to a host with several addresses together, without a message.
    const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    const code = (first instanceof pg.DatabaseError && first.code) || '';
    super(`PostgreSQL: ${first instanceof Error ? first.message : String(first)}`, {
      hint: HINTS[code],
      exitCode: code === UNDEFINED_TABLE ? exitCodes.notFound : exitCodes.failure,
    });
    this.isSetUpFault = /^(28|3D|42)/.test(code);
  }
}

export async function withDatabase<T>(
  context: CommandContext,
  options: DatabaseOptions,
  body: (database: Database) => Promise<T>,
): Promise<T> {
  const database = new Database(context, options);
  try {
    return await body(database);
  } finally {
    await database.close();
  }
}
