// Declares `tidemark namespace ...` and `tidemark user unlock`.
import type { Command } from 'commander';
import {
  bytesArgument,
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/namespace/namespace.ts');

const LIMITS = [
  ['--max-partitions', 'count', 'limit for the partitions of all topics'],
  ['--max-storage', 'size', 'limit for the size of all topics, without replication, e.g. 10GiB'],
  ['--max-groups', 'count', 'limit for the groups, including those of queues'],
  ['--max-transactional-ids', 'count', 'limit for the transactional IDs'],
  ['--producer-byte-rate', 'size', 'limit for the bytes written to each broker per second'],
  ['--consumer-byte-rate', 'size', 'limit for the bytes read from each broker per second'],
  ['--max-connections', 'count', 'limit for the connections to each broker'],
] as const;

function withSettings(command: Command): Command {
  command
    .option('--no-passwords', 'generate no passwords, because the users have certificates or tokens')
    .option(
      '--topic-default <name=value>',
      'a setting for new topics; repeat for more',
      collectRepeatedOption,
    )
    .option('--group-default <name=value>', 'a setting for groups; repeat for more', collectRepeatedOption);
  for (const [flag, unit, description] of LIMITS) {
    const parse = unit === 'size' ? bytesArgument(flag) : countArgument(flag, 1);
    command.option(`${flag} <${unit}>`, description, (text) => (text === 'none' ? text : parse(text)));
  }
  return command;
}

export function declareNamespaceCommands(host: ProgramHost, program: Command): void {
  const group = program
    .command('namespace')
    .description('Manage namespaces, which separate teams or applications');
  const named = (name: string, description: string): Command =>
    withClusterOptions(group.command(name))
      .description(description)
      .argument('<namespace>', 'name of the namespace');
  setLazyAction(
    host,
    withSettings(
      named('create', 'Create a namespace with its users, default settings and limits').option(
        '--user <name>',
        'a user that is confined to it; repeat for more',
        collectRepeatedOption,
      ),
    )
      .option('--adopt', 'include existing topics, groups and transactional IDs with its prefix')
      .option('--allow-anonymous', 'accept that clients have access to it without authentication')
      .addHelpText(
        'after',
        `
Users without a password get a random one, which is printed once.

Example:
  tidemark namespace create shop --user shop-api --max-partitions 100 --max-storage 50GiB`,
      ),
    async () => (await load()).createNamespace,
  );
  setLazyAction(
    host,
    withSettings(
      named('alter', 'Change the users, default settings or limits of a namespace')
        .option('--add-user <name>', 'confine a user to it; repeat for more', collectRepeatedOption)
        .option(
          '--remove-user <name>',
          'lock a user and delete its password; repeat for more',
          collectRepeatedOption,
        ),
    ).addHelpText(
      'after',
      '\nTo remove a limit, set it to none. To remove a default, leave its value empty.',
    ),
    async () => (await load()).alterNamespace,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('list')).description('List namespaces'),
    async () => (await load()).listNamespaces,
  );
  setLazyAction(
    host,
    named('describe', 'Show the users, settings, limits and contents of a namespace'),
    async () => (await load()).describeNamespace,
  );
  setLazyAction(
    host,
    named('delete', 'Delete a namespace with everything in it, and lock its users'),
    async () => (await load()).deleteNamespace,
  );
}

export function declareUnlockUser(host: ProgramHost, users: Command): void {
  setLazyAction(
    host,
    withClusterOptions(users.command('unlock'))
      .description(
        'Make a former user of a namespace an ordinary user; without ACLs, it can then do everything',
      )
      .argument('<user>', 'user name'),
    async () => (await load()).unlockUser,
  );
}
