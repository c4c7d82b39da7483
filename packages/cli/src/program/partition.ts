// Declares `tidemark partition ...`.
import { Argument, type Command } from 'commander';
import { allowUnfit, withMoveOptions } from './broker.ts';
import { setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/partition/partition.ts');
const partition = (): Argument => new Argument('<topic:partition>', 'e.g. orders:0');

export function declarePartitionCommands(host: ProgramHost, program: Command): void {
  const group = program.command('partition').description('Inspect, move and repair partitions');

  setLazyAction(
    host,
    withClusterOptions(group.command('list').alias('ls'))
      .description('List partitions and their state; with a filter, exit code 3 if any match')
      .option('--topic <topic>', 'only partitions of this topic')
      .option('--under-replicated', 'some replicas are not in sync')
      .option('--offline', 'no leader')
      .option('--under-min-isr', 'fewer than min.insync.replicas in sync: writes with acks=all are rejected')
      .option(
        '--at-min-isr',
        'exactly min.insync.replicas in sync: losing one more rejects writes with acks=all',
      )
      .addHelpText(
        'after',
        `
A partition is listed if it matches any of the filters. LAG is the lag of the slowest replica, or ? if it is unknown.`,
      ),
    async () => (await load()).listPartitions,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('explain'))
      .description(
        'Show whether a partition can be written, which replicas can lead it, what an election would lose, and suggest fixes',
      )
      .addArgument(partition()),
    async () => (await load()).explainPartitionCommand,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('elect-leader'))
      .description('Elect the preferred replica as the leader')
      .addArgument(new Argument('[topic:partition]', 'e.g. orders:0'))
      .option('--all', 'of every partition that another replica leads')
      .option('--unclean', 'elect a replica that is not in sync if no other is left; this can LOSE RECORDS'),
    async () => (await load()).electLeader,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('accept-loss'))
      .description(
        'Bring back the partitions whose last complete copy was on a lost disk; this LOSES RECORDS',
      )
      .addArgument(new Argument('[topic...]', 'names of topics (default: all, including internal ones)'))
      .option('--dry-run', 'show the partitions and their losses without changing anything'),
    async () => (await import('../commands/partition/accept-loss.ts')).acceptLoss,
  );
  setLazyAction(
    host,
    withMoveOptions(withClusterOptions(group.command('move')))
      .addOption(allowUnfit())
      .description('Move the replicas of a partition to other brokers')
      .addArgument(partition())
      .requiredOption('--to <id,...>', 'the brokers that will hold the replicas, the preferred leader first'),
    async () => (await load()).movePartition,
  );
}
