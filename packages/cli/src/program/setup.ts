// Declares the subcommands of `tidemark cluster` that write the files for a cluster on several hosts.
import { Option, type Command } from 'commander';
import { countArgument, setLazyAction, withOutputOption, type ProgramHost } from './command.ts';

/** Apple's systems reject server certificates that last longer than 825 days. */
const DEFAULT_DAYS = 730;

const withFolderOptions = (command: Command): Command =>
  withOutputOption(command, ['table', 'json'])
    .option('-d, --dir <folder>', "the folder with the cluster's files", '.')
    .option('--certificates <folder>', 'use your own ca.pem, HOST.crt, HOST.key, admin.crt and admin.key')
    .addOption(
      new Option('--days <count>', 'how long new certificates are valid')
        .argParser(countArgument('--days', 1))
        .default(DEFAULT_DAYS)
        .conflicts('certificates'),
    )
    .addHelpText(
      'after',
      '\nThe command only writes files, and prints the next steps. See docs/operations/production.md.',
    );

export function declareSetupCommands(host: ProgramHost, cluster: Command): void {
  // A container cannot look up the name of its image, so deploy/Dockerfile stores it in this variable.
  const ownImage = host.io.environment['IMAGE_OF_TIDEMARK'] ?? 'tidemark:local';
  const init = cluster
    .command('init')
    .description('Write compose files, certificates and a profile for a secure cluster on several hosts')
    .requiredOption(
      '--hosts <host,...>',
      'three or more DNS names or IPv4 addresses that clients and nodes reach',
    )
    .option('--image <name>', 'the image that the hosts run', ownImage)
    .addOption(
      new Option(
        '--alt-names <name,...>',
        'more names or addresses for the certificates of all nodes',
      ).conflicts('certificates'),
    )
    .option(
      '--node-principals <list>',
      "the subjects of your own node certificates, such as 'User:CN=tidemark-*'",
    );
  setLazyAction(
    host,
    withFolderOptions(init),
    async () => (await import('../commands/setup/init.ts')).initCluster,
  );

  const load = () => import('../commands/setup/new-host.ts');
  const add = cluster
    .command('add-host')
    .description('Write the folder for another broker')
    .argument('<host>', 'its DNS name or IPv4 address');
  setLazyAction(host, withFolderOptions(add), async () => (await load()).addHost);

  const replace = cluster
    .command('replace-host')
    .description('Write the folder for a host that takes over the node ID of a dead one')
    .argument('<old>', 'the name or node ID of the dead host')
    .argument('<new>', 'the DNS name or IPv4 address of the new host');
  setLazyAction(host, withFolderOptions(replace), async () => (await load()).replaceHost);

  const renew = cluster
    .command('renew-certificates')
    .description('Write new certificates for all hosts and the administrator')
    .option('--new-authority', 'also replace the authority; all clients then need the new ca.pem');
  setLazyAction(
    host,
    withFolderOptions(renew),
    async () => (await import('../commands/setup/renew-certificates.ts')).renewCertificates,
  );
}
