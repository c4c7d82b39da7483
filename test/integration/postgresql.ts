// The types of the private PostgreSQL server in examples/postgresql, which is plain JavaScript.
import { fileURLToPath } from 'node:url';

export interface Postgres {
  start(): Promise<void>;
  end(signal: string): Promise<void>;
}

interface PostgresModule {
  readonly findPostgres: () => string | undefined;
  readonly Postgres: new (programs: string, directory: string) => Postgres;
}

export async function importPostgres(): Promise<PostgresModule> {
  const module = fileURLToPath(new URL('../../examples/postgresql/postgresql.js', import.meta.url));
  return (await import(module)) as PostgresModule;
}
