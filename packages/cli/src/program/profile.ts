// Declares `tidemark profile ...`.
import type { Command } from 'commander';
import { setLazyAction, withClusterOptions, withOutputOption, type ProgramHost } from './command.ts';

const load = () => import('../commands/profile/profile.ts');

export function declareProfileCommands(host: ProgramHost, program: Command): void {
  const group = program
    .command('profile')
    .description('Save the addresses and logins of clusters, and switch between them')
    .addHelpText(
      'after',
      `
A command uses the first of these profiles:
  1. --profile, or else TIDEMARK_PROFILE: a name or the path of a file
  2. the file tidemark.profile in the working directory
  3. the one selected with \`tidemark profile use\`
2 and 3 do not apply if --brokers or TIDEMARK_BROKERS has none of their addresses.`,
    );
  const local = (usage: string, description: string): Command =>
    withOutputOption(group.command(usage)).description(description);
  setLazyAction(
    host,
    withClusterOptions(group.command('create <name>'))
      .description('Save the connection options, or a copy of the profile in use, under a name')
      .option('--user <name>', 'log in as this user, over TLS')
      .option(
        '--password-file <file|->',
        'file with its password (default: the first line of standard input)',
      )
      .addHelpText(
        'after',
        `
Examples:
  tidemark profile create local --brokers 127.0.0.1:9290
  tidemark profile create staging --brokers a,b,c --tls-ca ca.pem --user ann
  tidemark profile create production --profile cluster/tidemark.profile`,
      ),
    async () => (await load()).createProfile,
  );
  setLazyAction(
    host,
    local('use <profile>', 'Select the profile for later commands'),
    async () => (await load()).useProfile,
  );
  setLazyAction(host, local('clear', 'Select no profile'), async () => (await load()).clearProfile);
  setLazyAction(
    host,
    local('list', 'List the saved profiles').alias('ls'),
    async () => (await load()).listProfiles,
  );
  setLazyAction(
    host,
    local('show [profile]', 'Show a profile without its secrets (default: the one in use)'),
    async () => (await load()).showProfile,
  );
  setLazyAction(
    host,
    local('delete <profile>', 'Delete a saved profile').alias('rm'),
    async () => (await load()).deleteProfile,
  );
}
