// Declares `tidemark dlq ...`.
import { Argument, Option, type Command } from 'commander';
import { countArgument, setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/dlq/dlq.ts');
const loadClose = () => import('../commands/dlq/close.ts');

export function declareDlqCommands(host: ProgramHost, program: Command): void {
  const letters = program
    .command('dlq')
    .description('Inspect, redeliver and discard the dead letters of share groups');

  setLazyAction(
    host,
    withClusterOptions(letters.command('list').alias('ls'))
      .description(
        'List the records that a share group has given up; without a group, the dead-letter topics',
      )
      .addArgument(new Argument('[group]', 'ID of a share group'))
      .option('-n, --num <count>', 'only the last ones', countArgument('--num', 1), 100)
      .addHelpText(
        'after',
        `
A group keeps dead letters if it has a topic for them:

  tidemark topic create orders-dead
  tidemark group alter workers --set errors.deadletterqueue.topic.name=orders-dead`,
      ),
    async () => (await load()).listDeadLetters,
  );
  setLazyAction(
    host,
    withClusterOptions(letters.command('show'))
      .description('Show a dead letter with its key, value and headers')
      .addArgument(new Argument('<group>', 'ID of a share group'))
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:OFFSET of the original record, as listed')),
    async () => (await load()).showDeadLetter,
  );
  setLazyAction(
    host,
    withClusterOptions(letters.command('redeliver'))
      .description('Deliver records again that a share group has given up; other groups do not get them')
      .addArgument(new Argument('<group>', 'ID of a share group'))
      .addArgument(new Argument('[record...]', 'TOPIC:PARTITION:OFFSET of the original records, as listed'))
      .addOption(new Option('--all', 'all open dead letters').conflicts('force'))
      .option(
        '--force',
        'also redeliver records without an open dead letter, even if the group has accepted them',
      )
      .addHelpText(
        'after',
        `
The attempts are counted anew. The dead letters stay in their topic, but are not open any more. Records that are no longer in their topic, have
expired or do not match the filter of the group cannot be redelivered, and their dead letters stay open.`,
      ),
    async () => (await loadClose()).redeliverDeadLetters,
  );
  setLazyAction(
    host,
    withClusterOptions(letters.command('discard'))
      .description('Close dead letters without redelivering their records')
      .addArgument(new Argument('<group>', 'ID of a share group'))
      .addArgument(new Argument('[record...]', 'TOPIC:PARTITION:OFFSET of the original records, as listed'))
      .option('--all', 'all open dead letters'),
    async () => (await loadClose()).discardDeadLetters,
  );
}
