// Declares `tidemark produce`, `tidemark consume` and `tidemark verify`.
import { Argument, InvalidArgumentError, Option, type Command } from 'commander';
import type { Acknowledgement } from '../commands/records/record-printer.ts';
import {
  collectRepeatedOption,
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const ACKNOWLEDGEMENTS: readonly Acknowledgement[] = ['accept', 'release', 'fail', 'reject'];
export const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

function ignoreOption(): Option {
  const fields = ['partition', 'timestamp'];
  const option = new Option(
    '--ignore <field>',
    'with -i json: do not keep this of the records; repeat for both',
  );
  return option.choices(fields).argParser((field: string, previous: readonly string[] | undefined) => {
    if (!fields.includes(field)) throw new InvalidArgumentError(`Allowed choices are ${fields.join(', ')}.`);
    return collectRepeatedOption(field, previous);
  });
}

export function declareRecordsCommands(host: ProgramHost, program: Command): void {
  declareProduce(host, program);
  setLazyAction(
    host,
    withClusterOptions(program.command('consume'), ['jsonl', 'json', 'table'])
      .description('Print records, as lines of JSON by default')
      // The topic is shown as required but declared as optional, so that `--format help` works without a
      // topic.
      .usage('[options] <topic...>')
      .addArgument(new Argument('[topic...]', 'name of a topic; with -g or -q several'))
      .option('-g, --group <group>', 'read as a member of this group and commit offsets')
      .option('-q, --queue <group>', 'take records as a worker of this share group, and acknowledge them')
      .addOption(
        new Option('--ack <result>', 'with -q: the result of each printed record (default: accept)').choices(
          ACKNOWLEDGEMENTS,
        ),
      )
      .option(
        '--commit-interval <duration>',
        'with -g: how often to commit the offsets of printed records',
        durationArgument('--commit-interval'),
      )
      .option(
        '--from <position>',
        'start, end, 47, +2, -3, @2026-01-01T00:00:00Z, @UNIX-MS or @-1h (default: start)',
      )
      .addOption(new Option('--from-beginning').hideHelp())
      .option('--to <position>', 'stop before this position; the same forms as --from')
      .option(
        '--filter <condition>',
        "print only matching records, e.g. key=alice, header.trace=abc, json.order.id=42; repeat for 'and'",
        collectRepeatedOption,
      )
      .option(
        '--scan-limit <count>',
        'with --filter: stop after reading this many records (default: 10,000,000)',
        countArgument('--scan-limit', 1),
      )
      .option('-n, --num <count>', 'stop after this many records', countArgument('--num', 1))
      .option('-e, --exit-at-end', 'stop at the end of the log as of the start of the command')
      .option('-f, --format <format>', "how to print a record, e.g. '%k %v\\n'; `--format help` explains")
      .option('-p, --partition <number>', 'only this partition; repeat for more', collectRepeatedOption)
      .option('--progress', 'show progress even if stderr is not a terminal')
      .addHelpText(
        'after',
        `
Conditions compare key, value, header.NAME or json.PATH (a field of a JSON value) with = (equal), != (not equal) or ~ (contains).

Records of open and aborted transactions are printed, too. To leave them out: -X isolation.level=read_committed. This stops at the first
record of the oldest open transaction.

To read from replicas in your own zone: -X client.rack=ZONE, with the broker.rack of that zone.

With -g, reading starts at the group's committed offsets, or at --from (start or end) if it has none. The offsets of printed records are
committed at every interval and at the end. To show the members and the lag: tidemark group describe GROUP.

With -q, each record goes to one worker of the group. A new group gets only new records, unless you set share.auto.offset.reset with
\`tidemark group alter\` first. A printed record is finished, unless --ack says otherwise: release delivers it again at once, fail does so after the
retry delay and counts the attempt, and reject makes it a dead letter.`,
      ),
    async () => (await import('../commands/records/consume.ts')).consume,
  );
  setLazyAction(
    host,
    withClusterOptions(program.command('verify'), ['table', 'json', 'jsonl'])
      .description('Compare receipts with the current contents of the partitions')
      .requiredOption('--receipts <file|->', 'file written by `tidemark produce --receipts`')
      .option(
        '--search <offsets>',
        'how many offsets before and after its offset to search for a missing record',
        countArgument('--search'),
        1_000,
      )
      .option('--progress', 'show progress even if stderr is not a terminal')
      .addHelpText(
        'after',
        `
Exit codes: 0 if no acknowledged record is lost, moved or changed; 1 if any is, or cannot be read; 2 if the receipt file cannot be
read. Records before the start of a log have expired. They are counted, but cannot be verified.`,
      ),
    async () => (await import('../commands/records/verify.ts')).verify,
  );
}

function declareProduce(host: ProgramHost, program: Command): void {
  setLazyAction(
    host,
    withClusterOptions(program.command('produce'), ['table', 'json', 'jsonl', 'yaml'])
      .description('Write records from standard input or a file')
      .addArgument(new Argument('<topic>', 'name of a topic'))
      .option('--file <file|->', 'read from this file instead of standard input')
      .option('-f, --format <format>', "how to parse the input, e.g. '%k\\t%v\\n'; `--format help` explains")
      .addOption(
        new Option(
          '-i, --input <format>',
          'read records in the JSON format of `tidemark consume`, for exact copies',
        ).choices(['json', 'jsonl']),
      )
      .addOption(ignoreOption())
      .option('-k, --key <key>', 'the key of every record')
      .option('--routing-key <key>', 'the routing key of every record, which bindings match')
      .option('-H, --header <name=value>', 'a header of every record; repeat for more', collectRepeatedOption)
      .option('-p, --partition <number>', 'write to this partition', countArgument('--partition'))
      .option(
        '--delay <duration>',
        'deliver the records after this time, such as 90s or 2h',
        durationArgument('--delay'),
      )
      .option('--at <time>', 'deliver the records at this time, such as 2026-12-31T18:00:00Z')
      .addOption(
        new Option('--acks <count>', 'how many replicas must acknowledge a record').choices([
          'all',
          '1',
          '0',
          '-1',
        ]),
      )
      .addOption(new Option('-z, --compression <codec>', 'compression codec').choices(COMPRESSIONS))
      .option('-Z, --tombstone', 'treat an empty value as null, which deletes the key in a compacted topic')
      .option(
        '--receipts <file>',
        'write a receipt of every acknowledged record to this file, for `tidemark verify`',
      )
      .option('--progress', 'show progress even if stderr is not a terminal')
      .addHelpText(
        'after',
        `
To copy records with keys, values, headers, timestamps and partitions:

  tidemark consume orders -e | tidemark produce copy -i json

A summary goes to stderr. With -o json (one array) or -o jsonl, a receipt for every record goes to stdout.`,
      ),
    async () => (await import('../commands/records/produce.ts')).produce,
  );
}
