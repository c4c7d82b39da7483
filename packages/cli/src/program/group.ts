// Declares `tidemark group ...`.
import { Argument, Option, type Command } from 'commander';
import { OFFSET_GRAMMAR } from '../offset-spec.ts';
import { declareBindingCommands } from './bindings.ts';
import {
  collectRepeatedOption,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/group/group.ts');
const loadConfigs = () => import('../commands/group/group-configs.ts');
const loadSeek = () => import('../commands/group/group-seek.ts');
const group = (): Argument => new Argument('<group>', 'ID of a consumer group or share group');

export function declareGroupCommands(host: ProgramHost, program: Command): void {
  const groups = program
    .command('group')
    .description('List, inspect and change consumer groups and share groups');

  setLazyAction(
    host,
    withClusterOptions(groups.command('list').alias('ls'))
      .description('List consumer groups and share groups')
      .addOption(
        new Option('--state <state...>', 'only groups in these states').choices([
          'Empty',
          'PreparingRebalance',
          'CompletingRebalance',
          'Assigning',
          'Reconciling',
          'Stable',
          'Dead',
        ]),
      ),
    async () => (await load()).listGroups,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('describe'))
      .description('Show the state, members, offsets and lag of groups')
      .addArgument(new Argument('<group...>', 'IDs of consumer groups or share groups'))
      .addOption(
        new Option('-w, --watch [interval]', 'refresh until Ctrl-C and mark changes; an interval such as 5s')
          .argParser(durationArgument('--watch'))
          .preset('2s'),
      )
      .addHelpText(
        'after',
        `
LAG is the number of records after the committed offset, or all records of the partition if nothing is committed. All partitions of
subscribed topics count, including those without a member. With bindings or a filter, LAG is an upper bound, such as <=120.`,
      ),
    async () => (await load()).describeGroup,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('lag'))
      .description('Show the lag of groups by partition; the total goes to stderr')
      .addArgument(new Argument('[group...]', 'IDs of consumer groups (default: all)')),
    async () => (await load()).groupLag,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('explain'))
      .description('Explain the backlog, the last rebalances and the assignments, and suggest fixes')
      .addArgument(group()),
    async () => (await load()).explainGroupCommand,
  );
  declareGroupSeeks(host, groups);
  declareGroupConfigs(host, groups);
  declareBindingCommands(host, groups, 'group');
  setLazyAction(
    host,
    withClusterOptions(groups.command('delete').alias('rm'))
      .description('Delete groups without members and their offsets')
      .addArgument(new Argument('<group...>', 'IDs of consumer groups or share groups')),
    async () => (await load()).deleteGroups,
  );
}

function declareGroupConfigs(host: ProgramHost, groups: Command): void {
  setLazyAction(
    host,
    withClusterOptions(groups.command('configs'))
      .description("Show a group's settings and where they were set")
      .addArgument(new Argument('<group>', 'ID of a group; it need not exist')),
    async () => (await loadConfigs()).groupConfigs,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('alter'))
      .description("Change a group's settings")
      .addArgument(new Argument('<group>', 'ID of a group; it need not exist'))
      .option('--set <name=value>', 'set it; repeat for more', collectRepeatedOption)
      .option('--unset <name>', "reset it to the cluster's value; repeat for more", collectRepeatedOption)
      .option('--dry-run', 'validate the request without changing anything')
      .addHelpText(
        'after',
        `
Examples:
  tidemark group alter workers --set share.record.lock.duration.ms=60000
  tidemark group alter workers --set share.auto.offset.reset=earliest`,
      ),
    async () => (await loadConfigs()).alterGroup,
  );
}

function declareGroupSeeks(host: ProgramHost, groups: Command): void {
  setLazyAction(
    host,
    withClusterOptions(groups.command('seek'), ['table', 'wide', 'json', 'jsonl', 'yaml'])
      .description('Change the offsets of a group, also while it runs; shows a plan by default')
      .addArgument(group())
      .option(
        '--topic <topic[:partition]>',
        'only this topic or partition; repeat for more (default: all that the group has read)',
        collectRepeatedOption,
      )
      .option('--to <position>', OFFSET_GRAMMAR)
      .option('--to-group <group>', 'use the offsets of this group')
      .option('--dry-run', 'show the plan without changing anything (default)')
      .option('--execute', 'apply the plan; -y does the same')
      .addHelpText(
        'after',
        `
Examples:
  tidemark group seek billing --to start
  tidemark group seek billing --topic orders:0 --to @-1h --execute`,
      ),
    async () => (await loadSeek()).seekGroup,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('skip'))
      .description('Skip one record that a group cannot process, also while it runs')
      .addArgument(group())
      .addArgument(new Argument('<record>', 'TOPIC:PARTITION:OFFSET'))
      .option('--dead-letter', 'keep it as a dead letter of the queue or share group'),
    async () => (await loadSeek()).skipRecord,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('clone'))
      .description('Create a group with the committed offsets of another one')
      .addArgument(group())
      .addArgument(new Argument('<new-group>', 'ID of the new group')),
    async () => (await loadSeek()).cloneGroup,
  );
  setLazyAction(
    host,
    withClusterOptions(groups.command('delete-offsets'))
      .description('Delete the offsets of a topic that a group no longer reads')
      .addArgument(group())
      .addArgument(new Argument('<topic>', 'name of the topic')),
    async () => (await load()).deleteOffsets,
  );
}
