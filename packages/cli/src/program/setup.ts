// Declares the subcommands of `tidemark cluster` that write the files for a cluster on several hosts.
import { Option, type Command } from 'commander';
import { countArgument, setLazyAction, withOutputOption, type ProgramHost } from './command.ts';

/** Apple's systems reject server certificates that last longer than 825 days. */
const DEFAULT_DAYS = 730;

const withFolderOption = (command: Command): Command =>
  withOutputOption(command, ['table', 'json'])
    .option('-d, --dir <folder>', "the folder with the cluster's files", '.')
    .addHelpText(
      'after',
      '\nThe command only writes files, and prints the next steps. See docs/operations/production.md.',
    );

const withCertificateOptions = (command: Command): Command =>
  withFolderOption(command)
    .option('--certificates <folder>', 'use your own ca.pem, HOST.crt, HOST.key, admin.crt and admin.key')
    .addOption(
      new Option('--days <count>', 'how long new certificates are valid')
        .argParser(countArgument('--days', 1))
        .default(DEFAULT_DAYS)
        .conflicts('certificates'),
    );

const withNewClusterOptions = (command: Command): Command =>
  command
    .requiredOption(
      '--hosts <host,...>',
      'three or more DNS names or IPv4 addresses that clients and nodes reach',
    )
    .option(
      '--node-principals <list>',
      "the subjects of your own node certificates, such as 'User:CN=tidemark-*'",
    );

const skipCheckOption = (): Option =>
  new Option('--skip-bucket-check', 'do not try the bucket from this machine');

const withBucketOptions = (command: Command): Command =>
  command
    .option('--bucket-region <name>', 'the region of the bucket (default: us-east-1)')
    .option('--bucket-endpoint <url>', 'the address of a store other than Amazon S3')
    .option('--bucket-ca <file>', "the certificate of the store's private authority")
    .addOption(skipCheckOption())
    .addHelpText(
      'after',
      "\nThe bucket's access key comes from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
    );

export function declareSetupCommands(host: ProgramHost, cluster: Command): void {
  // A container cannot look up the name of its image, so deploy/Dockerfile stores it in this variable.
  const ownImage = host.io.environment['IMAGE_OF_TIDEMARK'] ?? 'tidemark:local';
  const init = withNewClusterOptions(cluster.command('init'))
    .description('Write compose files, certificates and a profile for a secure cluster on several hosts')
    .option('--image <name>', 'the image that the hosts run', ownImage)
    .addOption(
      new Option(
        '--alt-names <name,...>',
        'more names or addresses for the certificates of all nodes',
      ).conflicts('certificates'),
    )
    .option('--publish-metrics', 'let other machines read the metrics, which need no login')
    .option('--bucket <url>', 'write backups to s3://BUCKET or s3://BUCKET/PREFIX');
  setLazyAction(
    host,
    withCertificateOptions(withBucketOptions(init)),
    async () => (await import('../commands/setup/init.ts')).initCluster,
  );

  const load = () => import('../commands/setup/new-host.ts');
  const add = cluster
    .command('add-host')
    .description('Write the folder for another broker')
    .argument('<host>', 'its DNS name or IPv4 address');
  setLazyAction(host, withCertificateOptions(add), async () => (await load()).addHost);

  const replace = cluster
    .command('replace-host')
    .description('Write the folder for a host that takes over the node ID of a dead one')
    .argument('<old>', 'the name or node ID of the dead host')
    .argument('<new>', 'the DNS name or IPv4 address of the new host');
  setLazyAction(host, withCertificateOptions(replace), async () => (await load()).replaceHost);

  const bucket = cluster
    .command('set-bucket')
    .description('Write a bucket for backups, or its new keys, into the files of all hosts')
    .argument('<url>', 's3://BUCKET or s3://BUCKET/PREFIX');
  setLazyAction(
    host,
    withFolderOption(withBucketOptions(bucket)),
    async () => (await import('../commands/setup/set-bucket.ts')).setBucket,
  );

  const restore = withNewClusterOptions(cluster.command('restore-hosts'))
    .description('Write the folders for new hosts that restore a lost cluster from its bucket')
    .option('--image <name>', 'the image that the hosts run (default: that of the lost hosts)')
    .option('--new-authority', 'replace the authority; all clients then need the new ca.pem')
    .addOption(skipCheckOption());
  setLazyAction(
    host,
    withCertificateOptions(restore),
    async () => (await import('../commands/setup/restore-hosts.ts')).restoreHosts,
  );

  const renew = cluster
    .command('renew-certificates')
    .description('Write new certificates for all hosts and the administrator')
    .option('--new-authority', 'also replace the authority; all clients then need the new ca.pem');
  setLazyAction(
    host,
    withCertificateOptions(renew),
    async () => (await import('../commands/setup/renew-certificates.ts')).renewCertificates,
  );
}
