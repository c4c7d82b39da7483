// A database with an outbox, and the commands that work on it.
import { expect } from 'chai';
import type { Context } from 'mocha';
import pg from 'pg';
import { findPostgres, Postgres } from '@tidemark/harness';
import { Program } from '../../clients/program.ts';
import { until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { ROOT } from '../docs/installed-project.ts';
import { CLI, runInProcess, type CommandResult } from '../start-server.ts';

export function createPostgres(context: Context, settings: Record<string, string> = {}): Promise<Postgres> {
  const programs = findPostgres();
  needs(context, 'postgresql', programs !== undefined);
  return Postgres.create(programs!, settings);
}

export interface Status {
  readonly healthy: boolean;
  readonly reasons: readonly string[];
  readonly destinations: readonly {
    readonly destination: string;
    readonly waiting: number;
    readonly error: string | null;
    readonly repeats: number;
    readonly repeatCause: string | null;
  }[];
  readonly setAside: readonly { readonly destination: string; readonly error: string }[];
}

export class Outbox {
  readonly url: string;
  readonly #pool: pg.Pool;
  readonly #cleanUp: (() => unknown)[] = [];

  constructor(url: string) {
    this.url = url;
    this.#pool = new pg.Pool({ connectionString: url }).on('error', () => undefined);
  }

  async query<Row extends object>(sql: string, values?: unknown[]): Promise<Row[]> {
    return (await this.#pool.query<Row>(sql, values)).rows;
  }

  async count(table: string): Promise<number> {
    return (await this.query<{ count: number }>(`SELECT count(*)::integer FROM ${table}`))[0]!.count;
  }

  /** Returns the definitions of all columns, indexes and functions. */
  async describeSchema(): Promise<string[]> {
    const rows = await this.query<{ definition: string }>(`
      SELECT concat_ws(' ', table_name, column_name, data_type, is_nullable, column_default) AS definition
        FROM information_schema.columns WHERE table_schema = 'tidemark'
      UNION SELECT indexdef FROM pg_indexes WHERE schemaname = 'tidemark'
      UNION SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'tidemark'::regnamespace`);
    return rows.map(({ definition }) => definition).sort();
  }

  /** Returns a connection in which a transaction has begun. */
  async begin(mode = ''): Promise<pg.Client> {
    const client = new pg.Client({ connectionString: this.url }).on('error', () => undefined);
    await client.connect();
    this.#cleanUp.push(() => client.end());
    await client.query(`BEGIN ${mode}`);
    return client;
  }

  /** `line` has the words after `tidemark outbox`. */
  async command(line: string, expectedCode: number | readonly number[] = 0): Promise<CommandResult> {
    const result = await runInProcess(['outbox', ...line.split(' ')], '', { DATABASE_URL: this.url });
    expect(result.code, result.stdout + result.stderr).to.be.oneOf([expectedCode].flat());
    return result;
  }

  async status(): Promise<Status> {
    return JSON.parse((await this.command('status -o json', [0, 3])).stdout) as Status;
  }

  /** Starts a relay in a process of its own. */
  relay(brokers: readonly string[], ...args: readonly string[]): Program {
    const command = [process.execPath, CLI, 'outbox', 'relay', '--brokers', brokers.join(), ...args];
    const relay = new Program(command, ROOT, { DATABASE_URL: this.url });
    this.#cleanUp.push(() => relay.end('SIGKILL'));
    return relay;
  }

  /** Waits until only `left` rows are waiting. */
  drained(left = 0): Promise<void> {
    return until(async () => (await this.count('tidemark.outbox')) === left);
  }

  async close(): Promise<void> {
    for (const step of this.#cleanUp.splice(0).reverse()) await step();
    await this.#pool.end();
  }
}
