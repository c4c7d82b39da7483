// Implements `tidemark cluster init`, which writes the files of a cluster that is secure from its first
// start.
import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import type { CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { applyBucket, chooseBucket, type BucketOptions } from './bucket.ts';
import { ISSUED_NODE_PRINCIPALS } from './certificate-source.ts';
import { createFiles, MOUNT_HINT, type Files } from './cluster-folder.ts';
import { BACKUP_SECRET_FILE, ComposeFile } from './compose-file.ts';
import { parseName } from './host-names.ts';
import { newClusterFiles, parseHosts, type NewClusterOptions } from './new-cluster.ts';
import { KEEP_FOLDER, printNextSteps, startCommands } from './next-steps.ts';
import { prometheusFiles } from './prometheus.ts';
import { scripts } from './scripts.ts';

interface InitOptions extends NewClusterOptions, BucketOptions {
  readonly image: string;
  readonly altNames?: string;
  readonly bucket?: string;
  readonly publishMetrics?: boolean;
}

export async function initCluster(
  context: CommandContext,
  _args: readonly string[],
  options: InitOptions,
): Promise<undefined> {
  const { dir, image, bucket, publishMetrics = false } = options;
  const hosts = parseHosts(options.hosts);
  const altNames = options.altNames?.split(',').map(parseName) ?? [];
  // The image's working directory is its data directory. Files written there would be removed with the
  // container.
  if (resolve(dir) === context.io.environment['KAFKA_LOG_DIR']) {
    throw usageFailure(`${resolve(dir)} is the data directory of a node, not a folder of yours`, MOUNT_HINT);
  }
  if (
    bucket === undefined &&
    (options.bucketEndpoint ?? options.bucketRegion ?? options.bucketCa) !== undefined
  )
    throw usageFailure('the options of the bucket need --bucket', 'add --bucket s3://BUCKET');

  const file = ComposeFile.create({ publishMetrics });
  // A cluster without a bucket gets the secret too, so that the first copy of its folder can decrypt the
  // backups in a bucket that is added later.
  let secrets: Files = { [BACKUP_SECRET_FILE]: `${randomBytes(32).toString('base64')}\n` };
  if (bucket !== undefined)
    secrets = applyBucket(await chooseBucket(context, bucket, options), file, secrets);
  const models = [{ file, secrets, altNames }];
  const files = await newClusterFiles(
    { ...options, newAuthority: true },
    hosts,
    models,
    ISSUED_NODE_PRINCIPALS,
  );
  createFiles(dir, { ...files, ...scripts, ...prometheusFiles });

  return printNextSteps(context, hosts, [
    `Wrote the files for ${hosts.length} hosts, and the configuration for Prometheus.`,
    bucket === undefined
      ? 'The cluster takes no backups until you run ./update-hosts.sh --bucket s3://BUCKET.'
      : `The cluster will write its backups to ${bucket}.`,
    KEEP_FOLDER,
    `Each host needs the image ${image}. Copy the folders and start the nodes:`,
    startCommands(hosts, dir),
    'Then create the user of an application:',
    '  ./tidemark app create shop --produce orders --consume orders',
  ]);
}
