// Declares `tidemark bench ...`.
import { Option, type Command } from 'commander';
import {
  bytesArgument,
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';
import { COMPRESSIONS } from './records.ts';

function withLoad(command: Command): Command {
  return withClusterOptions(command, ['table', 'json', 'jsonl', 'yaml'])
    .option('-t, --topic <name>', 'use this topic and keep it (default: a temporary topic)')
    .option('-p, --partitions <count>', 'of the temporary topic', countArgument('--partitions', 1), 1)
    .option('-r, --replicas <count>', 'of the temporary topic', countArgument('--replicas', 1))
    .option(
      '-c, --topic-config <name=value>',
      'of the temporary topic; repeat for more',
      (value: string, all: readonly string[] | undefined) => [...(all ?? []), value],
    )
    .option('-n, --records <count>', 'number of records, e.g. 100k', countArgument('--records', 1))
    .option('-s, --size <bytes>', 'size of a value, e.g. 100 or 1KiB', bytesArgument('--size'), 100)
    .option(
      '--duration <duration>',
      'stop after this time even if records are left',
      durationArgument('--duration'),
    )
    .option('--no-progress', 'do not print a line per second to stderr');
}

function withProducer(command: Command): Command {
  return command
    .option('--batch-size <bytes>', 'batch.size', bytesArgument('--batch-size'))
    .option('--linger <duration>', 'linger.ms, e.g. 5ms', durationArgument('--linger'))
    .addOption(
      new Option('--acks <count>', 'how many replicas must acknowledge a record').choices([
        'all',
        '1',
        '0',
        '-1',
      ]),
    )
    .addOption(new Option('-z, --compression <codec>', 'compression codec').choices(COMPRESSIONS))
    .option(
      '--rate <count>',
      'records per second; latency is measured from the intended send time',
      countArgument('--rate', 1),
    )
    .option(
      '--keys <count>',
      'number of different keys (default: records without keys)',
      countArgument('--keys', 1),
    );
}

export function declareBenchCommands(host: ProgramHost, program: Command): void {
  const bench = program.command('bench').description('Measure throughput and latency');
  const load = () => import('../bench/run.ts');
  setLazyAction(
    host,
    withProducer(withLoad(bench.command('produce'))).description('Measure how fast records can be written'),
    async () => (await load()).benchProduce,
  );
  setLazyAction(
    host,
    withLoad(bench.command('consume')).description(
      'Measure how fast records can be read; fills a temporary topic first unless --topic is given',
    ),
    async () => (await load()).benchConsume,
  );
  setLazyAction(
    host,
    withProducer(withLoad(bench.command('e2e'))).description(
      'Measure the time from sending a record to its receipt by a consumer, at a fixed rate',
    ),
    async () => (await load()).benchEndToEnd,
  );
}
