// Declares `tidemark message ...`.
import { Argument, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

export function declareMessageCommands(host: ProgramHost, program: Command): void {
  const message = program
    .command('message')
    .description('Find single records, and trace them from the producer to the groups');

  setLazyAction(
    host,
    withClusterOptions(message.command('find'), ['jsonl', 'json', 'table'])
      .description('Find records by key, header or ID')
      .addArgument(new Argument('[topic]', 'name of a topic; not needed with --id'))
      .option('-k, --key <key>', 'the key of the record')
      .option('-H, --header <name=value>', 'a header of the record; repeat for more', collectRepeatedOption)
      .option('--selector <condition>', "a condition on the headers, e.g. region = 'EU' AND amount > 100")
      .option('--id <record>', 'TOPIC:PARTITION:OFFSET of a single record')
      .option(
        '--from <position>',
        'start of the search: start, 47, -1000, @2026-01-01T00:00:00Z, @UNIX-MS or @-1h',
        'start',
      )
      .option('--to <position>', 'end of the search; the same forms as --from (default: the current end)')
      .option('-p, --partition <number>', 'search this partition; repeat for more', collectRepeatedOption)
      .option('--all-partitions', 'with --key: search all partitions, not only the one of the key')
      .option('-n, --num <count>', 'stop after this many records', countArgument('--num', 1))
      .option('-f, --format <format>', 'how to print a record, as in `tidemark consume`')
      .option('--progress', 'show progress even if stderr is not a terminal')
      .addHelpText(
        'after',
        `
A record must match all conditions. The brokers search for them, so that other records are not sent. Selectors have the language of
share.filter.selector. To search in values: tidemark consume TOPIC -e --filter CONDITION.

With --key, only the partition is searched to which Kafka's default partitioner assigns the key. Use --all-partitions if the producer chooses
partitions differently, or if partitions were added to the topic.

--to TIME stops at the first record with this timestamp or a later one. Records of open and aborted transactions are found, too.

Exit code 4: there is no such record.`,
      ),
    async () => (await import('../commands/message/find.ts')).findRecords,
  );
  setLazyAction(
    host,
    withClusterOptions(message.command('trace'))
      .description(
        'Show who has written a record, its transaction and replicas, and how far each group is with it',
      )
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:OFFSET, e.g. orders:0:17'))
      .addHelpText(
        'after',
        `
A consumer group has passed a record if its committed offset is after it. A share group has a state for each record: available, acquired by a
member, waiting for the next attempt, blocked by an earlier record with the same key, acknowledged, or archived with a dead letter. Records
before the group's start offset are passed.

To show the value and the headers: tidemark message find --id RECORD.`,
      ),
    async () => (await import('../commands/message/trace.ts')).traceRecord,
  );
}
