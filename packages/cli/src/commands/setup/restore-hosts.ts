// Implements `tidemark cluster restore-hosts`, which writes the files of an empty cluster on new hosts for
// `tidemark restore`. The cluster keeps its ID, authority, settings and secrets. So it waits for its backup,
// applications keep their logins and tokens, and every earlier copy of the folder can restore it again.
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { readBucket, tryBucket, type BucketOptions } from './bucket.ts';
import { newNodePrincipals } from './certificate-source.ts';
import { archive, createFiles, readAltNames, readComposeFiles, readSecrets } from './cluster-folder.ts';
import type { ComposeFile } from './compose-file.ts';
import { newClusterFiles, parseHosts, type NewClusterOptions } from './new-cluster.ts';
import { printNextSteps, startCommands } from './next-steps.ts';

type RestoreHostsOptions = NewClusterOptions & Pick<BucketOptions, 'skipBucketCheck'>;

const SET_BUCKET = '`tidemark cluster set-bucket`';

export async function restoreHosts(
  context: CommandContext,
  _args: readonly string[],
  options: RestoreHostsOptions,
): Promise<undefined> {
  const { dir } = options;
  const hosts = parseHosts(options.hosts);
  const lost = readComposeFiles(dir);
  const finding = await requireBackups(options, lost[0]!);
  const models = lost.map((file) => ({
    file,
    secrets: readSecrets(dir, file.host),
    altNames: readAltNames(dir, file.host),
  }));
  // An old node that comes back has the same cluster ID and authority, and may reach a new host under a name
  // that it knows. Only the different subjects keep it out of the new quorum.
  const files = await newClusterFiles(options, hosts, models, newNodePrincipals());
  const archived = archive(dir, ['hosts', ...Object.keys(files)]);
  createFiles(dir, files);
  return printNextSteps(context, hosts, [
    finding,
    `Wrote the files for ${hosts.length} new hosts, and moved the old ones to ${archived}.`,
    'Keep the old nodes and the applications stopped. Copy the folders and start the nodes:',
    startCommands(hosts, dir),
    'Then restore the latest backup:',
    '  ./tidemark restore',
  ]);
}

/** Throws if the new cluster would find nothing to restore. Otherwise, returns the finding as text. */
async function requireBackups(
  { dir, skipBucketCheck }: RestoreHostsOptions,
  file: ComposeFile,
): Promise<string> {
  const bucket = readBucket(dir, file);
  if (bucket === undefined) {
    throw usageFailure(
      'the files of this cluster name no bucket',
      `if the cluster got one after you saved this folder, add it with ${SET_BUCKET}`,
    );
  }
  if (skipBucketCheck === true || bucket.keys === undefined) return `${bucket.url} was not checked.`;
  const { clusterId } = file;
  const remedy = `if the bucket or its keys have changed, update them with ${SET_BUCKET}`;
  const { hasBackups } = await tryBucket(bucket, remedy, clusterId);
  if (hasBackups) return `${bucket.url} has backups of the cluster ${clusterId}.`;
  throw new CommandFailure(
    `${bucket.url} has no backup of the cluster ${clusterId}, so no file was written`,
    {
      exitCode: exitCodes.notFound,
      hint: remedy,
    },
  );
}
