// Declares `tidemark restore`.
import { Option, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

export function declareRestoreCommand(host: ProgramHost, program: Command): void {
  setLazyAction(
    host,
    withClusterOptions(program.command('restore'))
      .description('Restore a cluster, or single topics, from the object store')
      .argument('[topic...]', 'restore only these topics (default: the whole cluster)')
      .option('--dry-run', 'check the bucket and report, without changing anything')
      .option('--from-cluster <id>', 'the source cluster, if the bucket has several')
      .option('--backup <id>', 'the backup of the cluster (default: the latest)')
      .option('--topics-only', 'restore all topics, but nothing else of the cluster')
      .option(
        '--generation <id>',
        'one of several tiered topics that had the same name (default: the latest)',
      )
      .option('--as <name>', 'restore one topic under another name')
      .option(
        '-r, --replication-factor <count>',
        "default: the source's, but at most the number of hosts",
        countArgument('--replication-factor', 1),
      )
      .option(
        '-c, --topic-config <name=value>',
        'override a topic setting, e.g. retention.ms=-1; repeat for more',
        collectRepeatedOption,
      )
      .option(
        '--allow-incomplete',
        'go on despite missing or damaged objects, or passwords that cannot be decrypted',
      )
      .option(
        '--allow-repeated-jobs',
        'also restore queues without a backup, whose finished jobs can run again',
      )
      .option(
        '--finish-uploads',
        "add the last segments of a stopped source, which have no manifest; writes to the source's folder",
      )
      .option('--take-over', "let this cluster delete the source's objects; the source must never run again")
      .option(
        '--accept-loss <id>',
        'take over although it deletes the records that an earlier error listed; repeat for more',
        collectRepeatedOption,
      )
      .addOption(
        new Option(
          '--detach',
          'after a start from older volumes: separate outdated topics from their newer objects',
        ).conflicts([
          'fromCluster',
          'backup',
          'generation',
          'as',
          'replicationFactor',
          'topicConfig',
          'allowIncomplete',
          'allowRepeatedJobs',
          'finishUploads',
          'takeOver',
          'acceptLoss',
        ]),
      )
      .addHelpText(
        'after',
        `
The brokers read the bucket in remote.log.storage.url. A cluster without topics gets
the definitions, users, offsets, schedules and job states of the latest backup, and
the stored records. Keep applications away until the command has ended.

An interrupted restore can be repeated. Without --take-over and
--finish-uploads, it is safe while the source is running. -y accepts no loss.

Examples:
  tidemark restore --dry-run
  tidemark restore --finish-uploads
  tidemark restore --take-over
  tidemark restore orders --as orders-drill`,
      ),
    async () => (await import('../commands/topic/restore.ts')).restore,
  );
}
