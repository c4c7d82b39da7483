// Declares `tidemark topic ...`.
import { Argument, type Command } from 'commander';
import { OFFSET_GRAMMAR } from '../offset-spec.ts';
import { withMoveOptions } from './broker.ts';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/topic/topic.ts');
const topic = (): Argument => new Argument('<topic>', 'name of a topic');

export function declareTopicCommands(host: ProgramHost, program: Command): void {
  const group = program.command('topic').description('Create, list, change and delete topics');

  setLazyAction(
    host,
    withClusterOptions(group.command('create'))
      .description('Create topics')
      .addArgument(new Argument('<name...>', 'names of the new topics'))
      .option(
        '-p, --partitions <count>',
        "partitions (default: the cluster's)",
        countArgument('--partitions', 1),
      )
      .option(
        '-r, --replicas <count>',
        "replication factor (default: the cluster's)",
        countArgument('--replicas', 1),
      )
      .option(
        '-c, --topic-config <name=value>',
        'a topic setting, e.g. retention.ms=60000; repeat for more',
        collectRepeatedOption,
      )
      .option('--set <name=value>', 'the same as -c, as in `topic alter`', collectRepeatedOption)
      .option('--if-not-exists', 'succeed if a topic already exists')
      .option('--dry-run', 'validate the request without creating anything'),
    async () => (await load()).createTopics,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('list').alias('ls'))
      .description('List topics with their size, traffic and lag')
      .addArgument(new Argument('[topic...]', 'show only these topics'))
      .option('--internal', 'include internal topics'),
    async () => (await load()).listTopics,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('describe'))
      .description('Show the leader, replicas, offsets and size of every partition')
      .addArgument(topic())
      .option('--configs', 'include its settings and the source of each'),
    async () => (await load()).describeTopic,
  );
  setLazyAction(
    host,
    withMoveOptions(withClusterOptions(group.command('alter')))
      .description("Change a topic's settings or its replication factor")
      .addArgument(topic())
      .option('--set <name=value>', 'set it; repeat for more', collectRepeatedOption)
      .option(
        '-c, --topic-config <name=value>',
        'the same as --set, as in `topic create`',
        collectRepeatedOption,
      )
      .option('--unset <name>', "reset it to the cluster's value; repeat for more", collectRepeatedOption)
      .option(
        '-r, --replicas <count>',
        'replication factor; copies or deletes replicas, and waits for that',
        countArgument('--replicas', 1),
      ),
    async () => (await load()).alterTopic,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('delete').alias('rm'))
      .description('Delete topics and all their records')
      .addArgument(new Argument('<topic...>', 'names of topics')),
    async () => (await load()).deleteTopics,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('add-partitions'))
      .description('Add partitions to a topic; keys may map to other partitions afterwards')
      .addArgument(topic())
      .requiredOption('-n, --num <count>', 'number of partitions to add', countArgument('--num', 1))
      .option('--dry-run', 'validate the request without changing anything'),
    async () => (await load()).addPartitions,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('producers'))
      .description('List the idempotent producers that have written to a topic')
      .addArgument(topic()),
    async () => (await import('../commands/topic/producers.ts')).listProducers,
  );
  declareRecords(host, group);
  declareManifest(host, group);
}

function declareRecords(host: ProgramHost, group: Command): void {
  setLazyAction(
    host,
    withClusterOptions(group.command('delete-records'))
      .description('Delete the oldest records of partitions permanently')
      .addArgument(new Argument('<topic[:partition]...>', 'e.g. orders or orders:0'))
      .requiredOption('--before <position>', `the first record to keep: ${OFFSET_GRAMMAR}`)
      .option('--dry-run', 'show what would be deleted, and delete nothing'),
    async () => (await import('../commands/topic/delete-records.ts')).deleteRecords,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('copy'), ['table', 'json', 'jsonl', 'yaml'])
      .description('Copy records to another topic with keys, headers, timestamps and partitions')
      .addArgument(new Argument('<source>', 'topic to read'))
      .addArgument(new Argument('<target>', 'topic to write'))
      .option('--create', 'create the target with the partitions, replicas and settings of the source')
      .option('--from <position>', `first record: ${OFFSET_GRAMMAR}`, 'start')
      .option(
        '--to <position>',
        'stop before this position (default: the end as of the start of the command)',
      )
      .option('-p, --partition <number>', 'only this partition; repeat for more', collectRepeatedOption)
      .option(
        '--ignore-partitions',
        'distribute the records by their keys instead of keeping their partitions',
      )
      .option('--progress', 'show progress even if stderr is not a terminal'),
    async () => (await import('../commands/topic/topic-copy.ts')).copyTopic,
  );
}

function declareManifest(host: ProgramHost, group: Command): void {
  const loadManifest = () => import('../commands/topic/manifest.ts');
  setLazyAction(
    host,
    withClusterOptions(group.command('export'), ['yaml', 'json'])
      .description('Write namespaces, topics, settings, bindings, cron entries, ACLs and quotas to a file')
      .addArgument(new Argument('[topic...]', 'only these topics and their groups, without ACLs and quotas'))
      .option('-f, --file <file|->', 'write to this file (default: standard output)'),
    async () => (await loadManifest()).exportManifest,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('apply'), ['table', 'json', 'yaml'])
      .description('Change the cluster to match a file of `topic export`; shows the changes first')
      .requiredOption(
        '-f, --file <file|->',
        'YAML or JSON file as written by `topic export`; - for standard input',
      )
      .option(
        '--prune',
        'also remove bindings, cron entries, namespace users, ACLs and quotas that the file does not list',
      )
      .option('--dry-run', 'show the changes without applying them')
      .addHelpText(
        'after',
        `
Namespaces, topics and groups that the file does not name are never changed or deleted. The settings of a listed one become exactly
those in the file: a setting that the file does not list is reset to the cluster's value. Running the same file again changes nothing.`,
      ),
    async () => (await loadManifest()).applyManifest,
  );
}
