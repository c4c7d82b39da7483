// Declares `tidemark outbox`.
import type { Command } from 'commander';
import {
  collectRepeatedOption,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  withOutputOption,
  type ProgramHost,
} from './command.ts';

const withDatabase = (command: Command): Command =>
  command.option('--database <url>', 'postgresql://USER:PASSWORD@HOST/NAME (env DATABASE_URL)');

export function declareOutboxCommands(host: ProgramHost, program: Command): void {
  const group = program
    .command('outbox')
    .description('Commit records and jobs together with changes in PostgreSQL');
  setLazyAction(
    host,
    withDatabase(withOutputOption(group.command('install')))
      .description('Create or upgrade the schema "tidemark" in a database')
      .option(
        '--grant <role>',
        'let this role call tidemark.send and tidemark.add_job',
        collectRepeatedOption,
      )
      .option('--grant-relay <role>', 'let this role run relay, status and resend', collectRepeatedOption)
      .option('--print', 'only print the SQL, for a migration')
      .addHelpText(
        'after',
        `
The application then calls the functions in its own transactions. All rules are in docs/guides/outbox.md.

  SELECT tidemark.send('orders', '{"id": 1001}', key => 'ann');
  SELECT tidemark.add_job('mails', '{"order": 1001}', delay => '1 hour');`,
      ),
    async () => (await import('../commands/outbox/install.ts')).installOutbox,
  );
  setLazyAction(
    host,
    withDatabase(withClusterOptions(group.command('relay'), ['table']))
      .description('Move committed rows to their topics and queues, until it is stopped')
      .option(
        '--keep <duration>',
        'keep sent rows for resend this long (default: 1d)',
        durationArgument('--keep'),
      )
      .option('--listen <host:port>', 'serve /healthz, /status and /metrics at this address')
      .addHelpText('after', '\nRun two relays for availability. Each row is still stored once.'),
    async () => (await import('../commands/outbox/relay-command.ts')).runRelay,
  );
  setLazyAction(
    host,
    withDatabase(withOutputOption(group.command('status')))
      .description('Show the rows that are waiting or set aside, and why')
      .addHelpText(
        'after',
        '\nThe exit code is 3 if a row has waited for over a minute, is set aside, or may have been repeated in the last hour.',
      ),
    async () => (await import('../commands/outbox/status-command.ts')).showOutboxStatus,
  );
  setLazyAction(
    host,
    withDatabase(withOutputOption(group.command('resend')))
      .description('Send rows again that were set aside, or that a restored cluster lacks')
      .option('--set-aside', 'the rows that the cluster has refused')
      .option(
        '--since <time>',
        'the rows sent since this time, such as 2027-01-05T08:00:00Z, or 2h for two hours ago',
      )
      .option('--destination <name>', 'only the rows for this topic or queue'),
    async () => (await import('../commands/outbox/resend.ts')).resendRows,
  );
}
