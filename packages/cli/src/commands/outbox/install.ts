// Implements `tidemark outbox install`.
import type { CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { renderDocument } from '../../output/report.ts';
import { withDatabase, type DatabaseOptions } from './database.ts';
import { installSql, SCHEMA_VERSION } from './schema.ts';

interface InstallOptions extends DatabaseOptions {
  readonly grant?: readonly string[];
  readonly grantRelay?: readonly string[];
  readonly print?: boolean;
}

export async function installOutbox(
  context: CommandContext,
  _args: readonly string[],
  options: InstallOptions,
): Promise<undefined> {
  const { grant: applications = [], grantRelay: relays = [], print = false } = options;
  // A dollar sign could end the quoted block of SQL that contains the name.
  const invalid = [...applications, ...relays].find((role) => role === '' || role.includes('$'));
  if (invalid !== undefined)
    throw usageFailure(
      `the role "${invalid}" is empty or contains a dollar sign`,
      'use GRANT for such a role',
    );
  const sql = installSql({ applications, relays });
  if (print) {
    context.io.stdout.write(sql);
    return undefined;
  }
  await withDatabase(context, options, async (database) => {
    await database.run(sql, 0);
    await database.requireSchema();
  });
  context.io.stdout.write(
    renderDocument(context.output ?? 'table', { version: SCHEMA_VERSION }, () => [
      `the schema tidemark has version ${SCHEMA_VERSION}; now start \`tidemark outbox relay\`\n`,
    ]),
  );
  return undefined;
}
