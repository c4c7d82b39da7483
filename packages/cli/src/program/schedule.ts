// Declares `tidemark schedule ...`.
import { Argument, Option, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/schedule/schedule.ts');
const record = (name: string): Argument =>
  new Argument(
    name,
    'TOPIC:PARTITION:OFFSET of a waiting record, or TOPIC:PARTITION:NAME of a recurring one',
  );
const topicId = (): Option =>
  new Option(
    '--topic-id <id>',
    'as in the receipt; never selects a record of a later topic with the same name',
  );

export function declareScheduleCommands(host: ProgramHost, program: Command): void {
  const schedules = program
    .command('schedule')
    .description('List, change and cancel records that are delivered later');

  setLazyAction(
    host,
    withClusterOptions(schedules.command('list').alias('ls'))
      .description('List the waiting and recurring records')
      .addArgument(new Argument('[topic]', 'TOPIC or TOPIC:PARTITION (default: all topics)'))
      .option(
        '-n, --num <count>',
        'at most this many waiting records; with a topic, per partition',
        countArgument('--num', 1),
        100,
      )
      .addHelpText(
        'after',
        `
Producers schedule records with a header, or with the command line:

  echo 'reminder' | tidemark produce orders --delay 2h`,
      ),
    async () => (await load()).listSchedules,
  );
  setLazyAction(
    host,
    withClusterOptions(schedules.command('show'))
      .description('Show a waiting record with its key, value and headers')
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:OFFSET, as listed and in the receipt'))
      .addOption(topicId()),
    async () => (await load()).showScheduled,
  );
  setLazyAction(
    host,
    withClusterOptions(schedules.command('cancel'))
      .description('Prevent the delivery of records')
      .addArgument(record('<record...>'))
      .option('--recurring', 'read a number as the name of a recurring record, not as an offset')
      .addOption(topicId()),
    async () => (await load()).cancelScheduled,
  );
  setLazyAction(
    host,
    withClusterOptions(schedules.command('move'))
      .description('Change when a waiting record is delivered')
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:OFFSET, as listed and in the receipt'))
      .addOption(topicId())
      .option('--at <time>', 'a time, such as 2026-12-31T18:00:00Z, or in ms since 1970')
      .option('--delay <duration>', 'from now, such as 90s or 2h', durationArgument('--delay')),
    async () => (await load()).moveScheduled,
  );
  declareRecurringCommands(host, schedules);
}

function declareRecurringCommands(host: ProgramHost, schedules: Command): void {
  setLazyAction(
    host,
    withClusterOptions(schedules.command('repeat'))
      .description('Deliver a record at regular times')
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:NAME; replaces the record with this name'))
      .requiredOption(
        '--cron <expression>',
        "minute hour day month weekday, e.g. '30 7 * * MON-FRI' or '@daily'",
      )
      .option('--time-zone <zone>', 'such as Europe/Berlin', 'UTC')
      .option('-k, --key <key>', 'the key of the record')
      .option('--value <value>', 'the value of the record')
      .option('-H, --header <name=value>', 'a header of the record; repeat for more', collectRepeatedOption)
      .addHelpText(
        'after',
        `
Sunday is 0 or 7. Six or seven fields are read as in Quartz: the second comes first, one of the two days is "?", and Sunday is 1.
After an outage, the record is delivered once for all missed times.`,
      ),
    async () => (await load()).createRecurringRecord,
  );
  setLazyAction(
    host,
    withClusterOptions(schedules.command('change'))
      .description('Change the times of a recurring record, and keep its content')
      .argument('<record>', 'TOPIC:PARTITION:NAME')
      .requiredOption('--cron <expression>', 'as for `schedule repeat`')
      .option('--time-zone <zone>', 'such as Europe/Berlin (default: unchanged)'),
    async () => (await load()).changeRecurringRecord,
  );
  setLazyAction(
    host,
    withClusterOptions(schedules.command('run'))
      .description('Write a recurring record now, in addition to its regular times')
      .argument('<record>', 'TOPIC:PARTITION:NAME'),
    async () => (await load()).runRecurringRecord,
  );
}
