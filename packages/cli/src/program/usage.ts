// Declares `tidemark top` and `tidemark disk`.
import { Argument, Option, type Command } from 'commander';
import {
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

export function declareUsageCommands(host: ProgramHost, program: Command): void {
  setLazyAction(
    host,
    withClusterOptions(program.command('top'))
      .description('Show the busiest topics, partitions, producers or consumers; refreshed on a terminal')
      .addArgument(
        new Argument('[what]', 'what to list (default: topics)').choices([
          'topics',
          'partitions',
          'producers',
          'consumers',
        ]),
      )
      .addOption(
        new Option('--by <name>', 'sum up producers or consumers by user or by client ID').choices([
          'user',
          'client',
        ]),
      )
      .addOption(
        new Option(
          '--sort <rate>',
          'order of the list (default: bytes; bytes-in for producers, bytes-out for consumers)',
        ).choices(['bytes', 'bytes-in', 'bytes-out', 'records-in', 'records-out']),
      )
      .option('-n, --num <count>', 'show at most this many', countArgument('--num', 1), 20)
      .addOption(
        new Option(
          '-w, --watch [interval]',
          'refresh until Ctrl-C, e.g. every 5s (default on a terminal: 2s)',
        )
          .argParser(durationArgument('--watch'))
          .preset('2s'),
      )
      // The option's name in the Unix command `top`.
      .addOption(
        new Option('-d, --delay <interval>', 'the same as --watch')
          .argParser(durationArgument('--delay'))
          .hideHelp(),
      )
      .option('--once', 'print the list once, also on a terminal')
      .addHelpText(
        'after',
        `
IN is produced and OUT is fetched by clients, as an average over the last minute. Replication between brokers is not included.

Examples:
  tidemark top
  tidemark top consumers --by user
  tidemark top partitions --sort records-in -n 5 -o json`,
      ),
    async () => (await import('../commands/cluster/top.ts')).top,
  );
  setLazyAction(
    host,
    withClusterOptions(program.command('disk'))
      .description('Show disk usage by broker and by topic, and the free space')
      .addArgument(new Argument('[what]', 'show only one of the two lists').choices(['brokers', 'topics']))
      .option(
        '-n, --num <count>',
        'list at most this many topics, the largest first',
        countArgument('--num', 1),
      )
      .addHelpText(
        'after',
        `
Sizes include all replicas. Free space is what the broker may still write to the disk of its log directory (log.dirs).`,
      ),
    async () => (await import('../commands/cluster/disk.ts')).diskUsage,
  );
}
