// Declares `tidemark broker ...`.
import { Argument, Option, type Command } from 'commander';
import {
  bytesArgument,
  collectRepeatedOption,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/cluster/broker.ts');
const broker = (): Argument => new Argument('<broker>', 'node.id of the broker');

/** Adds the options of all commands that move replicas. */
export function withMoveOptions(command: Command): Command {
  return command
    .option(
      '--throttle <bytes>',
      'limit of bytes per second that each broker sends and receives for the moves, e.g. 50MiB',
      bytesArgument('--throttle'),
    )
    .option('--dry-run', 'show the plan without changing anything');
}

/** The option of the commands in which the operator names the brokers that get replicas. */
export const allowUnfit = (): Option =>
  new Option('--allow-unfit', 'also move replicas to a broker that keeps crashing or has harmful settings');

export function declareBrokerCommands(host: ProgramHost, program: Command): void {
  const group = program
    .command('broker')
    .description('List and configure brokers, and take brokers out of use');

  setLazyAction(
    host,
    withClusterOptions(group.command('list').alias('ls')).description(
      'List brokers with their state, leaders, replicas, disk usage and free space',
    ),
    async () => (await load()).listBrokers,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('diff')).description('List the settings that differ between brokers'),
    async () => (await load()).compareBrokers,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('alter'))
      .description('Change settings of all brokers at run time, whatever their files say')
      .option('--set <name=value>', 'set it; repeat for more', collectRepeatedOption)
      .option(
        '--unset <name>',
        'let the files of the brokers apply again; repeat for more',
        collectRepeatedOption,
      )
      .option('--dry-run', 'validate the request without changing anything'),
    async () => (await load()).alterBrokers,
  );
  setLazyAction(
    host,
    withMoveOptions(withClusterOptions(group.command('drain')))
      .description('Move leadership away from a broker, for maintenance; with --replicas also its data')
      .addArgument(broker())
      .option('--replicas', 'also move all its replicas to other brokers, before removing it for good')
      .addHelpText(
        'after',
        `
A drained broker stays in sync but leads a partition only if no other in-sync replica can. It gets no new replicas while enough other
brokers are registered. Exit code 3 if it still leads partitions. To end this: tidemark broker undrain BROKER`,
      ),
    async () => (await load()).drainBroker,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('undrain'))
      .description('Let a drained broker lead partitions again')
      .addArgument(broker()),
    async () => (await load()).undrainBroker,
  );
  setLazyAction(
    host,
    withMoveOptions(withClusterOptions(group.command('replace')))
      .description('Move all replicas of a broker to another broker')
      .addArgument(broker())
      .addArgument(new Argument('<new-broker>', 'node.id of the broker that takes over'))
      .addOption(allowUnfit()),
    async () => (await load()).replaceBroker,
  );
}
