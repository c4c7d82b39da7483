// Declares `tidemark app create`.
import type { Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

export function declareAppCommands(host: ProgramHost, program: Command): void {
  const group = program.command('app').description('Give an application access to topics and queues');
  setLazyAction(
    host,
    withClusterOptions(group.command('create <name>'))
      .description("Create an application's user, ACLs, topics and queues, and print how to connect")
      .option('--produce <topic>', 'it writes to this topic', collectRepeatedOption)
      .option('--consume <topic>', 'it reads this topic, also with process()', collectRepeatedOption)
      .option(
        '--group <name>',
        'its consumer group (default: the name of the application)',
        collectRepeatedOption,
      )
      .option('--add-jobs <queue>', 'it adds jobs to this queue, and reads results', collectRepeatedOption)
      .option(
        '--add-flows <queue>',
        'like --add-jobs, also for flows; it can then read all jobs',
        collectRepeatedOption,
      )
      .option('--work <queue>', 'it runs the jobs of this queue, and sets its options', collectRepeatedOption)
      .option(
        '-p, --partitions <count>',
        'partitions of new topics and queues (default: as for `topic create` and `queue create`)',
        countArgument('--partitions', 1),
      )
      .option('--dry-run', 'show the ACLs, topics and queues without creating them')
      .addHelpText(
        'after',
        `
Repeat an option for more topics, groups or queues. Run the command again to allow more: it keeps the password,
and everything else that exists.

Examples:
  tidemark app create shop --produce orders --add-jobs mails -p 6
  tidemark app create billing --consume orders --produce invoices
  tidemark app create mailer --work mails -o json`,
      ),
    async () => (await import('../commands/security/app.ts')).createApp,
  );
}
