// Declares `tidemark user ...`, `tidemark acl ...` and `tidemark quota ...`.
import { scramMechanisms } from '@tidemark/core';
import { Argument, Option, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  durationArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';
import { declareUnlockUser } from './namespace.ts';

const loadUsers = () => import('../commands/security/user.ts');
const loadAcls = () => import('../commands/security/acl.ts');
const loadQuotas = () => import('../commands/security/quota.ts');

export function declareSecurityCommands(host: ProgramHost, program: Command): void {
  const users = program.command('user').description('Manage users and passwords (SCRAM)');
  declareUsers(host, users);
  declareUnlockUser(host, users);
  declareAcls(host, program.command('acl').description('Manage access control lists (ACLs)'));
  declareQuotas(host, program.command('quota').description('Manage client quotas'));
}

const mechanism = (description = 'SCRAM mechanism'): Option =>
  new Option('--mechanism <name>', description).choices(scramMechanisms);
const oneMechanism = (): Option => mechanism('only this SCRAM mechanism (default: all that the user has)');

function declareUsers(host: ProgramHost, group: Command): void {
  setLazyAction(
    host,
    withClusterOptions(group.command('create'))
      .description("Create a user or replace a user's password")
      .addArgument(new Argument('<user>', 'user name'))
      .option(
        '--password-file <file|->',
        'file with the password (default: the first line of standard input)',
      )
      .addOption(new Option('--password [password]').hideHelp())
      .addOption(mechanism().default('SCRAM-SHA-256'))
      .option('--iterations <count>', '4096 to 16384', countArgument('--iterations', 1), 4096)
      .addHelpText(
        'after',
        `
The password is not sent to the cluster, only the keys derived from it (RFC 5802).

A replaced password stops working at once. To keep it valid for a while, use \`tidemark user rotate\`.

Example:
  tidemark user create ann --password-file ann.password`,
      ),
    async () => (await loadUsers()).createUser,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('rotate'))
      .description('Set a new password and keep the old one valid for a while')
      .addArgument(new Argument('<user>', 'user name'))
      .option(
        '--password-file <file|->',
        'file with the new password (default: the first line of standard input)',
      )
      .addOption(new Option('--password [password]').hideHelp())
      .requiredOption(
        '--keep-old <duration>',
        'how long the old password stays valid, e.g. 12h or 7d; up to 365d; 0 ends it at once',
        durationArgument('--keep-old'),
      )
      .addOption(oneMechanism())
      .addHelpText(
        'after',
        `
Both passwords work until then, so that clients can be reconfigured one after the other. Clients that still use the old password
when it expires are disconnected. At most two passwords work at a time: a second rotation ends the oldest one at once.

To change when the old password expires, repeat the command with the same new password. To end it now, use \`tidemark user
discard-old\`. \`tidemark user list\` shows until when old passwords work.

Example:
  tidemark user rotate ann --password-file new.password --keep-old 1d`,
      ),
    async () => (await loadUsers()).rotateUser,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('discard-old'))
      .description('End the old password of a rotation now and disconnect the clients that use it')
      .addArgument(new Argument('<user>', 'user name'))
      .addOption(oneMechanism()),
    async () => (await loadUsers()).discardOldPassword,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('delete').alias('rm'))
      .description("Delete a user's credentials and close their connections")
      .addArgument(new Argument('<user>', 'user name'))
      .addOption(oneMechanism()),
    async () => (await loadUsers()).deleteUser,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('list').alias('ls')).description(
      'List users and their SCRAM mechanisms',
    ),
    async () => (await loadUsers()).listUsers,
  );
}

/**
 * Adds the options for the resource and the principals of an ACL. `add` sets them, and `list` and `remove`
 * use them as a filter.
 */
function withBinding(command: Command): Command {
  return command
    .option('--topic <name>', 'a topic, or * for all')
    .option('--group <name>', 'a consumer group, or * for all')
    .option('--transactional-id <id>', 'a transactional id, or * for all')
    .option('--cluster', 'the cluster itself')
    .option('--prefixed', 'match every name that starts with the given one')
    .option(
      '--allow <principal>',
      'User:NAME, or User:* for all users; repeat for more',
      collectRepeatedOption,
    )
    .option('--deny <principal>', 'like --allow; a deny rule takes precedence', collectRepeatedOption)
    .option('--operation <name>', 'read, write, create, ... or all; repeat for more', collectRepeatedOption)
    .option('--host <address>', 'client address (default: any)');
}

function declareAcls(host: ProgramHost, group: Command): void {
  setLazyAction(
    host,
    withBinding(withClusterOptions(group.command('add')))
      .description('Allow or deny operations on a resource')
      .addHelpText(
        'after',
        `
Operations: read, write, create, delete, alter, describe, describe-configs, alter-configs, cluster-action, idempotent-write, all.
Permission to read, write, delete or alter a resource includes permission to describe it.

Examples:
  tidemark acl add --allow User:ann --topic orders --operation write
  tidemark acl add --allow User:bob --topic app- --prefixed --operation read
  tidemark acl add --allow User:bob --group app- --prefixed --operation read`,
      ),
    async () => (await loadAcls()).addAcls,
  );
  setLazyAction(
    host,
    withBinding(withClusterOptions(group.command('remove').alias('rm'))).description(
      'Remove all ACLs that match the options',
    ),
    async () => (await loadAcls()).removeAcls,
  );
  setLazyAction(
    host,
    withBinding(withClusterOptions(group.command('list').alias('ls'))).description(
      'List the ACLs that match the options',
    ),
    async () => (await loadAcls()).listAcls,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('test'))
      .description('Check whether a user may do something, and show the rule that decides')
      .requiredOption('--principal <principal>', 'User:NAME')
      .requiredOption(
        '--operation <name>',
        'read, write, create, ...; repeat for more',
        collectRepeatedOption,
      )
      .option('--topic <name>', 'a topic')
      .option('--group <name>', 'a consumer group')
      .option('--transactional-id <id>', 'a transactional id')
      .option('--cluster', 'the cluster itself')
      .option('--host <address>', 'client address (default: one that no ACL names)')
      .addHelpText(
        'after',
        `
Exit code 3 if an operation is denied.

Example:
  tidemark acl test --principal User:ann --operation write --topic orders`,
      ),
    async () => (await loadAcls()).testAccess,
  );
}

function declareQuotas(host: ProgramHost, group: Command): void {
  setLazyAction(
    host,
    withClusterOptions(group.command('set'))
      .description('Set the quota of a user, client or IP address; it applies to each broker separately')
      .option('--user <name>', 'user name')
      .option('--default-user', 'every user without a quota of their own')
      .option('--client-id <name>', 'client.id')
      .option('--default-client-id', 'every client.id without a quota of its own')
      .option('--ip <address>', 'IP address')
      .option('--default-ip', 'every IP address without a quota of its own')
      .option('--set <name=value>', 'a limit; repeat for more', collectRepeatedOption)
      .option('--unset <name>', 'remove a limit; repeat for more', collectRepeatedOption)
      .addHelpText(
        'after',
        `
Limits: producer_byte_rate and consumer_byte_rate (bytes per second, e.g. 5MB), request_percentage (of one CPU core: 50 is half a
core), controller_mutation_rate (partitions created or deleted per second). The most specific quota applies: user and client ID, then
user, then client ID, then the defaults. IP addresses have only connection_creation_rate (new connections per second).

Example:
  tidemark quota set --user ann --set producer_byte_rate=5MB`,
      ),
    async () => (await loadQuotas()).setQuota,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('list').alias('ls')).description('List quotas'),
    async () => (await loadQuotas()).listQuotas,
  );
}
