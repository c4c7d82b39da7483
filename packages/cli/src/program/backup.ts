// Declares `tidemark backup ...`.
import type { Command } from 'commander';
import { collectRepeatedOption, setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/cluster/backup.ts');

const STATUS_EXIT = 'The exit code is 3 if a part is overdue, held back or missing.';

export function declareBackupCommands(host: ProgramHost, program: Command): void {
  const backup = program.command('backup').description('Take, show and verify backups in the object store');

  setLazyAction(
    host,
    withClusterOptions(backup.command('create'))
      .description('Take a backup now, and wait until it is in the bucket')
      .addHelpText('after', `\nThe backup continues if you interrupt the command.\n${STATUS_EXIT}`),
    async () => (await load()).createBackup,
  );
  setLazyAction(
    host,
    withClusterOptions(backup.command('status'))
      .description('Show the age of each part of the latest backup, and what is excluded')
      .addHelpText('after', `\n${STATUS_EXIT}`),
    async () => (await load()).showBackupStatus,
  );
  setLazyAction(
    host,
    withClusterOptions(backup.command('verify'))
      .description('Read a whole backup, and check that it can be restored')
      .argument('[id]', 'the backup (default: the latest)')
      .option('--from-cluster <id>', 'verify a backup of another or a lost cluster')
      .addHelpText(
        'after',
        `
A broker downloads all records and states, including those of tiered topics, and
decrypts the passwords. It changes nothing.

The exit code is 3 if the backup cannot be restored completely, 4 if there is no
such backup, and 1 if it could not be checked.`,
      ),
    async () => (await load()).verifyBackup,
  );
  setLazyAction(
    host,
    withClusterOptions(backup.command('prune'))
      .description('Take a backup, and delete those of earlier clusters')
      .option('--from-cluster <id>', 'the ID of the earlier clusters (default: that of this one)')
      .option(
        '--accept-loss <id>',
        'give up what an earlier error listed; repeat for more',
        collectRepeatedOption,
      )
      .addHelpText(
        'after',
        '\nUse this after a start from older volumes. "restore --take-over" includes it.',
      ),
    async () => (await load()).pruneBackups,
  );
}
